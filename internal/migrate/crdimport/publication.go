package crdimport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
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
	return p, p.checkRelated()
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
		} else if field, why := r.cleanupDifference(); why != "" {
			p.skip(o, at+"."+field, why)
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
