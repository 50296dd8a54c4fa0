package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// A workload without Pods is ready with any template. A rollout has to know that, or it would take a wrong image for tested.

// reportScaledToZero gives the row of such a child its reason. A template that turns off one workload among others is no such case: that
// workload may never run.
func (p *Plan) reportScaledToZero(row *v1alpha1.ComposedResource, node *NodePlan, child Child) {
	if row.State != v1alpha1.StateReady || row.Reason != "" || !workloads.Of(child.Observed).IsScaledToZero() {
		return
	}
	if isTurnedOff := workloads.Of(node.WithExternal(child.Object, nil)).IsScaledToZero(); !isTurnedOff || !p.runsPods() {
		row.Reason = v1alpha1.ReasonScaledToZero
	}
}

// runsPods says whether a child is a workload whose Pods are to run all the time.
func (p *Plan) runsPods() bool {
	return slices.ContainsFunc(p.Nodes, func(node NodePlan) bool {
		return workloads.RunsAlways(node.GVK.GroupKind()) && slices.ContainsFunc(node.Children, func(c Child) bool { return !workloads.Of(c.Object).IsScaledToZero() })
	})
}
