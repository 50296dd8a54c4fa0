package crossplane

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// LegacyAPI converts as release a99e00fc did, for krop import --legacy. Its blueprints have no spec.pipeline.composite, and running
// instances depend on their ids and names. So its output must not change: test/upgrade compares it with that release's.
type LegacyAPI struct {
	*API
	// produced and required are in the order in which they became known.
	produced []*producedKind
	required []schema.GroupVersionKind
}

// producedKind is a kind that the functions return.
type producedKind struct {
	gvk schema.GroupVersionKind
	// keys has the namespaces that functions have set, with the keys of these objects as far as they are known.
	keys map[string][]string
}

// LegacyConverts is Converts without operations.
func LegacyConverts(object *unstructured.Unstructured) bool {
	return Converts(object) && !isOperation(object)
}

// ReadLegacy is Read for the legacy conversion.
func ReadLegacy(objects, examples []*unstructured.Unstructured) (apis []*LegacyAPI, _ []Note) {
	read, notes := reader{readLegacyDefinition, readLegacyComposition}.read(objects, examples)
	for _, api := range read {
		a := &LegacyAPI{API: api}
		if a.definition.guessed {
			a.version().Schema.Root.Properties["spec"] = guessSpec(ofKind(examples, a.definition.kind()), legacyMachinery)
		}
		for _, c := range a.compositions {
			for i, s := range c.Spec.Pipeline {
				if !a.learnFromInput(s) {
					a.notes = append(a.notes, Note{Object: c.object, Field: fmt.Sprintf("spec.pipeline[%d]", i), Message: legacyUnknownKinds})
				}
			}
		}
		apis = append(apis, a)
	}
	return apis, notes
}

const legacyUnknownKinds = "this step may produce or read kinds that the blueprint lacks: name them by --produces, or run it by --example and --function. " +
	"An example only shows the branches that it takes"

// withoutSpecFields returns a copy that lacks some fields of the spec, and the paths of those that the object has.
func withoutSpecFields(object *unstructured.Unstructured, names ...string) (rest *unstructured.Unstructured, removed []string) {
	rest = object.DeepCopy()
	for _, name := range names {
		if _, found, _ := unstructured.NestedFieldNoCopy(rest.Object, "spec", name); found {
			unstructured.RemoveNestedField(rest.Object, "spec", name)
			removed = append(removed, "spec."+name)
		}
	}
	return rest, removed
}

func readLegacyDefinition(object *unstructured.Unstructured) (*definition, *Note) {
	rest, removed := withoutSpecFields(object, "claimNames", "connectionSecretKeys", "conversion", "defaultCompositionUpdatePolicy")
	d, problem := readDefinition(rest)
	if problem != nil {
		return nil, fatal(object, problem.Field, problem.Message)
	}
	for i, v := range d.Spec.Versions {
		if v.Deprecated {
			removed = append(removed, fmt.Sprintf("spec.versions[%d].deprecated", i))
		}
		if v.Warning != "" {
			removed = append(removed, fmt.Sprintf("spec.versions[%d].deprecationWarning", i))
		}
	}
	d.object, d.unknown = object, append(removed, d.unknown...)
	return d, nil
}

func readLegacyComposition(object *unstructured.Unstructured, _ []*unstructured.Unstructured) (*composition, *Note) {
	rest, removed := withoutSpecFields(object,
		"environment", "patchSets", "publishConnectionDetailsWithStoreConfigRef", "resources", "writeConnectionSecretsToNamespace")
	c, unknown, problem := decode[composition](rest)
	switch {
	case problem != nil:
		return nil, fatal(object, problem.Field, problem.Message)
	case c.Spec.CompositeTypeRef.gvk().Group == "" || c.Spec.CompositeTypeRef.Kind == "":
		return nil, fatal(object, "spec.compositeTypeRef", "expected the apiVersion and the kind of a composite resource")
	case c.Spec.Mode == "Resources", c.Spec.Mode == "" && slices.Contains(removed, "spec.resources"):
		return nil, fatal(object, "spec.resources", "only pipelines can be imported: convert this Composition by Crossplane 1.20's crossplane beta convert pipeline-composition")
	case len(c.Spec.Pipeline) == 0:
		return nil, fatal(object, "spec.pipeline", "expected at least one step")
	}
	c.object, c.unknown = object, slices.Concat(removed, unknown)
	return c, nil
}

// Produces records that a function returns an object of a kind. The namespace and the key may be empty.
func (a *LegacyAPI) Produces(gvk schema.GroupVersionKind, namespace, key string) {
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

// Returned records an object of the answer for an example.
func (a *LegacyAPI) Returned(_ *unstructured.Unstructured, key string, returned *unstructured.Unstructured) {
	a.Produces(returned.GroupVersionKind(), returned.GetNamespace(), key)
}

// Requires records that a function asks for objects of a kind.
func (a *LegacyAPI) Requires(_ string, gvk schema.GroupVersionKind) {
	if !slices.Contains(a.required, gvk) {
		a.required = append(a.required, gvk)
	}
}

// legacyMachinery are the fields that Crossplane adds to the spec of a composite resource.
var legacyMachinery = []string{
	"crossplane", "compositionRef", "compositionSelector", "compositionRevisionRef", "compositionRevisionSelector", "compositionUpdatePolicy",
	"claimRef", "resourceRefs",
}

// Instance is a copy of a composite resource that the blueprint accepts.
func (a *LegacyAPI) Instance(composite *unstructured.Unstructured) *unstructured.Unstructured {
	undeclared := slices.DeleteFunc(append(slices.Clone(legacyMachinery), "writeConnectionSecretToRef"), func(name string) bool {
		_, declared := a.version().Schema.Root.Properties["spec"].Properties[name]
		return declared
	})
	rest, _ := withoutSpecFields(composite, undeclared...)
	instance, spec := copyWithSpec(rest)
	for _, path := range [][]string{{"spec", "compositionRef", "name"}, {"spec", "crossplane", "compositionRef", "name"}} {
		if name, _, _ := unstructured.NestedString(composite.Object, path...); name != "" && a.selector != "" {
			spec[a.selector] = name
		}
	}
	return instance
}
