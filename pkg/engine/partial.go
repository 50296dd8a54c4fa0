package engine

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/internal/optional"
)

var _ optional.PartialGraph[Graph] = convertedGraph{}

// servedAs lets the graph of an earlier revision know the API that its instances have now.
func (p *Program) servedAs(current *Program) *Program {
	graph, ok := p.Graph.(optional.PartialGraph[Graph])
	if !ok || p.Revision == current.Revision || current.TeardownOnly {
		return p
	}
	earlier := *p
	earlier.Graph = graph.WithNewerAPI(current.CRD)
	return &earlier
}

// Seen implements optional.PartialGraph: it is what survives a conversion there and back. A failed one shows nothing as hidden.
func (g convertedGraph) Seen(instance *unstructured.Unstructured, own *apiextensionsv1.CustomResourceDefinition) *unstructured.Unstructured {
	seen := instance.DeepCopy()
	converted, err := g.convert(instance)
	if err != nil {
		return seen
	}
	if graph, ok := g.Graph.(optional.PartialGraph[Graph]); ok {
		converted = graph.Seen(converted, own)
	}
	spec, err := g.conversion.Convert(converted, instance.GroupVersionKind().Version)
	if err == nil {
		seen.Object["spec"] = spec
	}
	return seen
}

// WithNewerAPI implements optional.PartialGraph.
func (g convertedGraph) WithNewerAPI(served *apiextensionsv1.CustomResourceDefinition) Graph {
	g.served = served
	return g
}

// NewerAPI implements optional.PartialGraph.
func (g convertedGraph) NewerAPI() *apiextensionsv1.CustomResourceDefinition { return g.served }
