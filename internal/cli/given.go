package cli

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// givenObjects are the objects of files that a simulation can find, in the order of the files. All instances of these files share the
// indexes, so that the time to check them grows only with their number.
type givenObjects struct {
	byName map[objectName][]*unstructured.Unstructured
	byKind map[string][]*unstructured.Unstructured
	// produced have the key of a pipeline's child.
	produced []*unstructured.Unstructured
	// hidden is the instance that is simulated, which doesn't find itself. May be nil.
	hidden *unstructured.Unstructured
}

type objectName struct {
	schema.GroupVersionKind
	namespace, name string
}

func nameOf(object *unstructured.Unstructured) objectName {
	return objectName{object.GroupVersionKind(), object.GetNamespace(), object.GetName()}
}

func givenOf(objects []*unstructured.Unstructured) givenObjects {
	given := givenObjects{byName: map[objectName][]*unstructured.Unstructured{}, byKind: map[string][]*unstructured.Unstructured{}}
	for _, object := range objects {
		name := nameOf(object)
		given.byName[name] = append(given.byName[name], object)
		given.byKind[name.Kind] = append(given.byKind[name.Kind], object)
		if object.GetAnnotations()[v1alpha1.AnnotationProducedKey] != "" {
			given.produced = append(given.produced, object)
		}
	}
	return given
}

func (g givenObjects) without(instance *unstructured.Unstructured) givenObjects {
	g.hidden = instance
	g.produced = g.visible(g.produced)
	return g
}

func (g givenObjects) sameAs(object *unstructured.Unstructured) []*unstructured.Unstructured {
	return g.visible(g.byName[nameOf(object)])
}

// ofKind takes the name of a kind, in any group and version.
func (g givenObjects) ofKind(kind string) []*unstructured.Unstructured {
	return g.visible(g.byKind[kind])
}

func (g givenObjects) visible(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	return slices.DeleteFunc(slices.Clone(objects), func(object *unstructured.Unstructured) bool { return object == g.hidden })
}
