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
	// produced and required are in the order in which they became known.
	produced []*producedKind
	required []schema.GroupVersionKind
	// notes don't depend on what is learned later.
	notes []Note
}

// producedKind is a kind that the functions return.
type producedKind struct {
	gvk schema.GroupVersionKind
	// keys has the namespaces that functions have set, with the keys of these objects as far as they are known.
	keys map[string][]string
}

func newAPI(d *definition, compositions []*composition, examples []*unstructured.Unstructured) (*API, *Note) {
	first := compositions[0]
	if d == nil && len(examples) == 0 {
		return nil, fatal(first.object, "spec.compositeTypeRef", "no CompositeResourceDefinition of this kind was read: give it by -f, or a composite resource by --example")
	}
	if d == nil {
		d = guessDefinition(first, examples)
	}
	a := &API{definition: d}
	if problem := a.choose(compositions); problem != nil {
		return nil, problem
	}
	if len(a.compositions) > 1 {
		spec := a.version().Schema.Root.Properties["spec"]
		a.selector = unique("composition", func(name string) bool { _, taken := spec.Properties[name]; return taken })
	}
	for _, c := range a.compositions {
		for i, s := range c.Spec.Pipeline {
			if !a.learnFromInput(s) {
				a.notes = append(a.notes, Note{Object: c.object, Field: fmt.Sprintf("spec.pipeline[%d]", i), Message: unknownKinds})
			}
		}
	}
	return a, nil
}

const unknownKinds = "this step may produce or read kinds that the blueprint lacks: name them by --produces, or run it by --example and --function. " +
	"An example only shows the branches that it takes"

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
func (a *API) GVK() schema.GroupVersionKind { return a.definition.kind().WithVersion(a.version().Name) }

// Produces records that a function returns an object of a kind. The namespace and the key may be empty.
func (a *API) Produces(gvk schema.GroupVersionKind, namespace, key string) {
	i := slices.IndexFunc(a.produced, func(known *producedKind) bool { return known.gvk == gvk })
	if i < 0 {
		i, a.produced = len(a.produced), append(a.produced, &producedKind{gvk: gvk, keys: map[string][]string{}})
	}
	if namespace == "" || a.definition.namespaced() { // the instance's counts then
		return
	}
	keys := a.produced[i].keys[namespace]
	if key != "" && !slices.Contains(keys, key) {
		keys = append(keys, key)
	}
	a.produced[i].keys[namespace] = keys
}

// Requires records that a function asks for objects of a kind.
func (a *API) Requires(gvk schema.GroupVersionKind) {
	if !slices.Contains(a.required, gvk) {
		a.required = append(a.required, gvk)
	}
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
	instance := composite.DeepCopy()
	spec, isObject := instance.Object["spec"].(map[string]any)
	if !isObject {
		spec = map[string]any{}
		instance.Object["spec"] = spec
	}
	a.dropForeignMachinery(spec)
	return instance
}
