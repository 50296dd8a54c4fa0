package kro

import (
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// OnlyCheck implements engine.Evaluation.
func (ev *evaluation) OnlyCheck() { ev.onlyChecks = true }

// awaitCurrentStatus returns nil unless the readyWhen of an available node holds only for the status of an earlier spec.
func (ev *evaluation) awaitCurrentStatus(id v1alpha1.NodeID) error {
	n := ev.graph.nodes[id]
	if len(n.ready) == 0 || ev.onlyChecks || ev.state(id).assumed {
		return nil
	}
	traits := n.Traits
	input := readiness.Input{Known: knownkinds.Find(n.GVK, traits.Categories...), ReadyWhen: readiness.SaysReady, ReadsGeneration: traits.ReadsGeneration}
	for i, object := range ev.state(id).observed {
		input.Object = object
		if readiness.Of(input).CountsAsReady() {
			continue
		}
		waiting := &engine.Waiting{Node: id, ReadyWhen: true, Expression: "a status for its latest generation"}
		if n.isList() {
			return atIndex(i, waiting)
		}
		return waiting
	}
	return nil
}
