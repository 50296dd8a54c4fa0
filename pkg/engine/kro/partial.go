package kro

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
)

// Seen implements engine.Graph.
func (g *compiledGraph) Seen(instance *unstructured.Unstructured, own *apiextensionsv1.CustomResourceDefinition) *unstructured.Unstructured {
	if g.visible == nil {
		return narrowedTo(structuralSpec(&own.Spec.Versions[0]), instance)
	}
	return g.withoutKept(instance)
}

// WithNewerAPI implements engine.Graph.
func (g *compiledGraph) WithNewerAPI(served *apiextensionsv1.CustomResourceDefinition) engine.Graph {
	return earlierGraph{g, served}
}

// NewerAPI implements engine.Graph.
func (*compiledGraph) NewerAPI() *apiextensionsv1.CustomResourceDefinition { return nil }

// earlierGraph is the graph of a revision that is not the newest.
type earlierGraph struct {
	*compiledGraph
	served *apiextensionsv1.CustomResourceDefinition
}

// NewerAPI implements engine.Graph.
func (g earlierGraph) NewerAPI() *apiextensionsv1.CustomResourceDefinition { return g.served }
