package optional

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// PartialGraph is an engine.Graph that can tell which part of the API it sees.
type PartialGraph[Graph comparable] interface {
	// Seen returns the instance with a copy of the spec that has only the fields which the graph knows. own is its revision's definition.
	Seen(instance *unstructured.Unstructured, own *apiextensionsv1.CustomResourceDefinition) *unstructured.Unstructured
	// WithNewerAPI returns the same graph for instances that are served with the definition of a later revision.
	WithNewerAPI(served *apiextensionsv1.CustomResourceDefinition) Graph
	// NewerAPI is that definition; nil for the newest revision.
	NewerAPI() *apiextensionsv1.CustomResourceDefinition
}
