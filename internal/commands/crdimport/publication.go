package crdimport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	strictjson "sigs.k8s.io/json"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func isPublished(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().GroupKind() == schema.GroupKind{Group: "syncagent.kcp.io", Kind: "PublishedResource"}
}

// publication declares only what is converted of a PublishedResource's spec, so that the decoder names all the rest.
type publication struct {
	Resource struct {
		APIGroup string   `json:"apiGroup"`
		Kind     string   `json:"kind"`
		Version  string   `json:"version"`
		Versions []string `json:"versions"`
	} `json:"resource"`
	Projection projection `json:"projection"`
	Mutation   struct {
		Spec   []mutation `json:"spec"`
		Status []mutation `json:"status"`
	} `json:"mutation"`
	Related []related `json:"related"`

	object *unstructured.Unstructured
	// rest are the paths of the other fields.
	rest []string
}

type projection struct {
	Group      string            `json:"group"`
	Version    string            `json:"version"`
	Versions   map[string]string `json:"versions"`
	Kind       string            `json:"kind"`
	Plural     string            `json:"plural"`
	Scope      v1alpha1.Scope    `json:"scope"`
	ShortNames []string          `json:"shortNames"`
	Categories []string          `json:"categories"`
}

// mutation has one entry, such as delete or regex.
type mutation map[string]map[string]string

type related struct {
	Identifier string `json:"identifier"`
	Origin     string `json:"origin"`
	Group      string `json:"group"`
	Version    string `json:"version"`
	Resource   string `json:"resource"`
	Kind       string `json:"kind"`
	// krop always watches what it reads, and deletes its copies.
	Watch   json.RawMessage `json:"watch"`
	Cleanup bool            `json:"cleanup"`
	Object  struct {
		Reference struct {
			Path string `json:"path"`
		} `json:"reference"`
		Template struct {
			Template string `json:"template"`
		} `json:"template"`
	} `json:"object"`
}

func readPublication(object *unstructured.Unstructured) (*publication, error) {
	raw, err := json.Marshal(object.Object["spec"])
	if err != nil {
		return nil, err
	}
	p := &publication{object: object}
	unknown, err := strictjson.UnmarshalStrict(raw, p)
	if err != nil {
		return nil, fmt.Errorf("PublishedResource %q: %w", object.GetName(), err)
	}
	for _, err := range unknown {
		if named, ok := errors.AsType[strictjson.FieldError](err); ok {
			p.rest = append(p.rest, named.FieldPath())
		}
	}
	return p, nil
}

// versions returns nil for all.
func (p *publication) versions() []string {
	if p == nil {
		return nil
	}
	return strings.Fields(p.Resource.Version + " " + strings.Join(p.Resource.Versions, " "))
}

var instead = map[string]string{
	"naming": "a new object gets its instance's name in an isolated namespace, and one that krop migrate moves stays where it is",
	"filter": "krop serves all instances, unless an admission policy rejects them",
}

func (p *publication) applyTo(o *Offer, options Options) {
	o.Notes = append(o.Notes, Note{p.object, "", "import moves no running object, and api-syncagent deletes a consumer's objects when its APIBinding is deleted: " +
		"first move them with krop migrate --from api-syncagent"})
	if len(options.Labels)+len(options.Annotations) == 0 {
		o.Notes = append(o.Notes, Note{p.object, "", "api-syncagent passes all labels and annotations to the host, and krop only those that --label and --annotation name"})
	}
	p.Projection.applyTo(&o.schema)
	p.hide(o, "spec", p.Mutation.Spec)
	p.hide(o, "status", p.Mutation.Status)
	for i, r := range p.Related {
		at := fmt.Sprintf("related[%d]", i)
		if err := p.relate(o, r, at); err != nil {
			p.skip(o, at, err.Error())
		} else if !r.Cleanup && r.Origin == originService {
			p.skip(o, at+".cleanup", "krop deletes the copy with its instance")
		}
	}
	for _, path := range p.rest {
		p.skip(o, path, cmp.Or(instead[path], "krop import has no equivalent"))
	}
}

func (p *publication) skip(o *Offer, path, why string) {
	o.Notes = append(o.Notes, Note{p.object, "spec." + path, "not converted: " + why})
}

func (p projection) applyTo(s *v1alpha1.Schema) {
	if p.Kind != "" {
		s.Kind, s.Plural = p.Kind, strings.ToLower(p.Kind)+"s" // as api-syncagent has published it
	}
	s.Group, s.Plural, s.Scope = cmp.Or(p.Group, s.Group), cmp.Or(p.Plural, s.Plural), cmp.Or(p.Scope, s.Scope)
	s.APIVersion = cmp.Or(p.Versions[s.APIVersion], p.Version, s.APIVersion)
	if p.ShortNames != nil {
		s.ShortNames = p.ShortNames
	}
	if p.Categories != nil {
		s.Categories = p.Categories
	}
}

// hide leaves out each field that is deleted or rewritten. Passing it on unchanged could give consumers what the provider kept from them.
func (p *publication) hide(o *Offer, part string, mutations []mutation) {
	for i, each := range mutations {
		for verb, settings := range each {
			at, path := fmt.Sprintf("mutation.%s[%d].%s", part, i, verb), o.inInstance(strings.TrimPrefix(settings["path"], "."))
			declared := o.declaredPart(path)
			switch {
			case declared == "":
				p.skip(o, at, fmt.Sprintf("%q begins with no field of spec or status, so nothing is left out or rewritten", settings["path"]))
				continue
			case declared != path:
				p.skip(o, at, fmt.Sprintf("%q is no plain path of a field, so all of %s is left out of the API", settings["path"], declared))
			case verb != "delete":
				p.skip(o, at, path+" is left out of the API: compute it by an expression in the blueprint")
			}
			o.hidden = append(o.hidden, declared)
		}
	}
}

// declaredPart is the longest beginning of a path that names a declared field. It ends at a list or a map.
func (o *Offer) declaredPart(path string) string {
	steps, schema := strings.Split(path, "."), objectWith(o.kind.Spec, o.kind.Status)
	for i, step := range steps {
		below, isDeclared := schema.Properties[step]
		switch {
		case isDeclared:
			schema = below
		case i == 0, i == 1 && !isOpen(schema):
			return ""
		default:
			return strings.Join(steps[:i], ".")
		}
	}
	return path
}

// objectField is an action of a Go template that only prints a field of the primary object.
var objectField = regexp.MustCompile(`\{\{-?\s*\.Object\.([\w.]+)\s*-?\}\}`)

const originService, originConsumer = "service", "kcp"

func (p *publication) relate(o *Offer, r related, at string) error {
	// api-syncagent skips an object that does not exist.
	c := copied{kind: cmp.Or(r.Kind, map[string]string{"secrets": "Secret", "configmaps": "ConfigMap"}[r.Resource]), optional: true}
	c.name = objectField.ReplaceAllString(r.Object.Template.Template, "{$1}")
	if path := r.Object.Reference.Path; path != "" {
		c.name = "{" + path + "}"
	}
	switch {
	case r.Group != "" || !slices.Contains([]string{"Secret", "ConfigMap"}, c.kind):
		return errors.New("only Secrets and ConfigMaps are: add an externalRef and a template to the blueprint")
	case slices.ContainsFunc(p.rest, func(path string) bool { return strings.HasPrefix(path, at+".") }):
		// Without its mutation, for example, a copy could show more than it did.
		return errors.New("it is not copied, since some of its fields are not converted")
	case r.Origin == originService:
		return o.addCopy(c)
	case r.Origin == originConsumer:
		return o.addSent(sent{copied: c, skip: func(why string) { p.skip(o, at, why) }})
	default:
		return fmt.Errorf("expected the origin %s or %s", originService, originConsumer)
	}
}
