package crossplane

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// API is a composite kind with its Compositions, and what is known of the kinds that their functions produce and read.
type API struct {
	definition   *definition
	versionIndex int
	// claim says that the instances are the claims of the composite kind.
	claim        bool
	compositions []*composition
	// selector is the field of the spec that chooses a Composition; empty if there is only one.
	selector string
	learned  *learned
	// notes don't depend on what is learned later.
	notes []Note
}

func newAPI(d *definition, compositions []*composition, examples []*unstructured.Unstructured) (*API, *Note) {
	first := compositions[0]
	if d == nil && len(examples) == 0 {
		return nil, fatal(first.object, "spec.compositeTypeRef", "no CompositeResourceDefinition of this kind was read: give it by -f, or a composite resource by --example")
	}
	if d == nil {
		d = guessDefinition(first, examples)
	}
	a := &API{definition: d, claim: d.Spec.ClaimNames != nil, learned: &learned{}}
	if problem := a.choose(compositions); problem != nil {
		return nil, problem
	}
	if len(a.compositions) > 1 {
		spec := a.version().Schema.Root.Properties["spec"]
		a.selector = unique("composition", func(name string) bool { _, taken := spec.Properties[name]; return taken })
	}
	for _, c := range a.compositions {
		a.notes = append(a.notes, c.notes...)
	}
	return a, nil
}

// choose finds the Compositions that instances can use, and the version that they are for.
func (a *API) choose(compositions []*composition) *Note {
	d := a.definition
	for _, c := range compositions {
		name := c.object.GetName()
		switch enforced := d.Spec.EnforcedCompositionRef.Name; {
		case slices.ContainsFunc(a.compositions, func(other *composition) bool { return other.object.GetName() == name }):
			return fatal(c.object, "metadata.name", "an earlier Composition has this name too")
		case enforced != "" && name != enforced:
			a.notes = append(a.notes, Note{Object: c.object, Message: fmt.Sprintf("this Composition is left out: the definition enforces %q", enforced)})
		default:
			a.compositions = append(a.compositions, c)
		}
	}
	if len(a.compositions) == 0 {
		return fatal(d.object, "spec.enforcedCompositionRef", "this Composition was not read: give it by -f")
	}
	wanted := a.compositions[0].Spec.CompositeTypeRef.gvk().Version
	a.versionIndex = slices.IndexFunc(d.Spec.Versions, func(v version) bool { return v.Name == wanted })
	for _, c := range a.compositions {
		if a.versionIndex < 0 {
			return fatal(c.object, "spec.compositeTypeRef.apiVersion", fmt.Sprintf("the definition has no version %q in spec.versions", wanted))
		}
		if c.Spec.CompositeTypeRef.gvk().Version != wanted {
			return fatal(c.object, "spec.compositeTypeRef.apiVersion", "an earlier Composition is for the version "+wanted+": all need the same")
		}
	}
	return nil
}

func (a *API) version() *version { return &a.definition.Spec.Versions[a.versionIndex] }

// GVK is the kind of the instances.
func (a *API) GVK() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: a.definition.Spec.Group, Version: a.version().Name, Kind: a.names().Kind}
}

// Reports records a status that a function has returned. It only counts if no definition has the fields of the status.
func (a *API) Reports(fields map[string]any) {
	if a.definition.guessed {
		properties := a.version().Schema.Root.Properties
		status := properties["status"]
		widen(&status, fields)
		properties["status"] = status
	}
}

// Instance is a copy of a composite resource that the blueprint accepts.
func (a *API) Instance(composite *unstructured.Unstructured) *unstructured.Unstructured {
	instance, spec := copyWithSpec(composite)
	a.dropForeignMachinery(spec)
	return instance
}

// copyWithSpec returns a copy and its spec, which it adds if there is none.
func copyWithSpec(composite *unstructured.Unstructured) (*unstructured.Unstructured, map[string]any) {
	instance := composite.DeepCopy()
	spec, isObject := instance.Object["spec"].(map[string]any)
	if !isObject {
		spec = map[string]any{}
		instance.Object["spec"] = spec
	}
	return instance, spec
}
