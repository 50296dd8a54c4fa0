package nameguard

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// constants are those of the plan's pipeline.
func (g Guard) constants() *composite.Constants {
	if g.Memory.constantsOf == g.Plan {
		return g.Memory.constants
	}
	pipeline := g.Instance.Program.Pipeline
	source := composite.Source{Instance: g.Instance.Object, Shown: func(namespace string) string { return namespace }}
	if pipeline.Composite != nil {
		source.Composite = *pipeline.Composite
	}
	var authored composite.Authored
	for i := range pipeline.Steps {
		authored.Inputs = append(authored.Inputs, pipeline.Steps[i].Input)
	}
	var read []*unstructured.Unstructured
	for i := range g.Plan.Nodes {
		node := &g.Plan.Nodes[i]
		for _, found := range node.Found {
			if node.Target == v1alpha1.TargetConsumer {
				read = append(read, found)
			} else if !engine.Marked(found) {
				authored.Settings = append(authored.Settings, found)
			}
		}
	}
	g.Memory.constantsOf, g.Memory.constants = g.Plan, composite.NewConstants(source, authored, read)
	return g.Memory.constants
}
