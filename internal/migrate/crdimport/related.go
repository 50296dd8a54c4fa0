package crdimport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// related is an entry of a PublishedResource's spec.related.
type related struct {
	Identifier string `json:"identifier"`
	Origin     string `json:"origin"`
	Group      string `json:"group"`
	Version    string `json:"version"`
	Resource   string `json:"resource"`
	Kind       string `json:"kind"`
	// krop always watches what it reads, and deletes its copies.
	Watch         json.RawMessage `json:"watch"`
	Cleanup       bool            `json:"cleanup"`
	CleanupPolicy string          `json:"cleanupPolicy"`
	// Secrets and ConfigMaps have no status.
	SyncStatus bool `json:"syncStatus"`
	Object     *struct {
		Reference struct {
			Path string `json:"path"`
		} `json:"reference"`
		Template struct {
			Template string `json:"template"`
		} `json:"template"`
	} `json:"object"`
}

const originService, originConsumer = "service", "kcp"

// The values of cleanupPolicy.
const cleanupNever, cleanupWithPrimary, cleanupWithOrigin = "Orphan", "OnPrimaryDeletion", "MatchOrigin"

// unconverted are the other fields that api-syncagent is known to have in an entry. They change what is copied, or where to.
var unconverted = []string{"identityHash", "mutation", "projection", "object.namespace", "object.reference.regex", "object.references", "object.selector"}

// objectField is an action of a Go template that only prints a field of the primary object.
var objectField = regexp.MustCompile(`\{\{-?\s*\.Object\.([\w.]+)\s*-?\}\}`)

// copiedKind is Secret or ConfigMap; empty for any other kind.
func (r related) copiedKind() string {
	if r.Group != "" {
		return ""
	}
	kinds := map[string]string{"Secret": "Secret", "secrets": "Secret", "ConfigMap": "ConfigMap", "configmaps": "ConfigMap"}
	return kinds[cmp.Or(r.Kind, r.Resource)]
}

// problem says why import cannot tell what an entry means, given its other fields. Neither a copy nor its absence would be safe then.
func (r related) problem(others []string) string {
	namesKind := r.Kind != "" || r.Resource != ""
	unknown := slices.DeleteFunc(others, func(field string) bool { return slices.Contains(unconverted, field) })
	switch {
	case namesKind && r.copiedKind() == "": // it is not copied, whatever it says
		return ""
	case len(unknown) > 0:
		return fmt.Sprintf("the field %q is unknown, and may change what is copied: remove it to get the copy, or remove the entry to get none", unknown[0])
	case !namesKind:
		return "expected a resource, such as secrets"
	case r.Origin != originService && r.Origin != originConsumer:
		return fmt.Sprintf("expected the origin %s or %s", originService, originConsumer)
	case r.Object == nil:
		return "expected an object with a reference or a template"
	default:
		return ""
	}
}

// cleanupDifference says how the life of krop's copy differs, and which field has asked for another. why is empty if it does not.
func (r related) cleanupDifference() (field, why string) {
	const withInstance = "krop deletes the copy with its instance"
	field, policy := "cleanupPolicy", r.CleanupPolicy
	if policy == "" && r.Cleanup {
		policy = cleanupWithPrimary
	} else if policy == "" {
		field, policy = "cleanup", cleanupNever
	}
	switch {
	case policy == cleanupWithPrimary:
		return field, ""
	case policy == cleanupNever && r.Origin == originConsumer: // api-syncagent deletes these under any policy
		return field, ""
	case policy == cleanupWithOrigin:
		return field, withInstance + ", and keeps it while the original is absent"
	default:
		return field, withInstance
	}
}

// otherFieldsOf returns those of an entry that the type related lacks.
func (p *publication) otherFieldsOf(at string) (fields []string) {
	for _, path := range p.rest {
		if field, isInEntry := strings.CutPrefix(path, at+"."); isInEntry {
			fields = append(fields, field)
		}
	}
	return fields
}

func (p *publication) checkRelated() error {
	for i, r := range p.Related {
		at := fmt.Sprintf("related[%d]", i)
		if problem := r.problem(p.otherFieldsOf(at)); problem != "" {
			return fmt.Errorf("PublishedResource %q: spec.%s: %s", p.object.GetName(), at, problem)
		}
	}
	return nil
}

// relate takes an entry that has passed checkRelated.
func (p *publication) relate(o *Offer, r related, at string) error {
	// api-syncagent skips an object that does not exist.
	c := copied{kind: r.copiedKind(), optional: true}
	if c.kind == "" {
		return errors.New("only Secrets and ConfigMaps are: add an externalRef and a template to the blueprint")
	}
	if len(p.otherFieldsOf(at)) > 0 { // without its mutation, for example, a copy could show more than it did
		return errors.New("it is not copied, since some of its fields are not converted")
	}
	c.name = objectField.ReplaceAllString(r.Object.Template.Template, "{$1}")
	if path := r.Object.Reference.Path; path != "" {
		c.name = "{" + path + "}"
	}
	if r.Origin == originService {
		return o.addCopy(c)
	}
	return o.addSent(sent{copied: c, skip: func(why string) { p.skip(o, at, why) }})
}
