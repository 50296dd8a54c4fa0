package compose

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// observeStability records whether the instance stays ready, if a rollout may ask that. growing is a node whose volumes are too small.
func (s *status) observeStability(plan *engine.Plan, stored *unstructured.Unstructured, growing v1alpha1.NodeID) {
	if rollout.StabilityOf(s.composition.Previous) == nil {
		return
	}
	before, _ := engine.CompositionOf(stored) // begin has read it
	s.composition.Previous = rollout.ObserveStability(s.composition, rollout.StabilityObservation{
		Ready: s.health.Summary == v1alpha1.SummaryActive, Time: time.Now(), WasScaledToZero: rollout.IsScaledToZero(before.Resources),
		RollingOut: string(cmp.Or(firstWith(plan, workloads.IsRollingOut), growing)), Refused: cmp.Or(string(firstWith(plan, isRefused)), firstFailedRun(s.composition.Resources)),
	})
}

func firstFailedRun(rows []v1alpha1.ComposedResource) (id string) {
	for _, row := range rows {
		if row.Reason == v1alpha1.ReasonRunFailed {
			return row.ID
		}
	}
	return ""
}

func isRefused(child *unstructured.Unstructured) bool {
	refusal := readiness.RefusalOf(child)
	return refusal != nil && !refusal.IsPaused && !engine.IsInstance(child)
}

// firstWith is the first node with such a child; empty if there is none.
func firstWith(plan *engine.Plan, is func(*unstructured.Unstructured) bool) v1alpha1.NodeID {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if child.Observed != nil && is(child.Observed) {
				return plan.Nodes[i].ID
			}
		}
	}
	return ""
}
