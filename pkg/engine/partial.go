package engine

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// servedAs lets the graph of an earlier revision know the API that its instances have now.
func (p *Program) servedAs(current *Program) *Program {
	if p.Graph == nil || p.Revision == current.Revision || current.TeardownOnly {
		return p
	}
	earlier := *p
	earlier.Graph = p.Graph.WithNewerAPI(current.CRD)
	return &earlier
}

// Seen implements Graph: it is what survives a conversion there and back. A failed one shows nothing as hidden.
func (g convertedGraph) Seen(instance *unstructured.Unstructured, own *apiextensionsv1.CustomResourceDefinition) *unstructured.Unstructured {
	seen := instance.DeepCopy()
	converted, err := g.convert(instance)
	if err != nil {
		return seen
	}
	spec, err := g.conversion.Convert(g.Graph.Seen(converted, own), instance.GroupVersionKind().Version)
	if err == nil {
		seen.Object["spec"] = spec
	}
	return seen
}

// WithNewerAPI implements Graph.
func (g convertedGraph) WithNewerAPI(served *apiextensionsv1.CustomResourceDefinition) Graph {
	g.served = served
	return g
}

// NewerAPI implements Graph.
func (g convertedGraph) NewerAPI() *apiextensionsv1.CustomResourceDefinition { return g.served }
