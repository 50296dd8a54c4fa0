package compose

import (
	"time"

	"go.opendefense.cloud/krop/internal/api/readiness"
	"go.opendefense.cloud/krop/internal/api/stability"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// observeStability records whether the instance stays ready, if a rollout may ask that.
func (s *status) observeStability(plan *engine.Plan) {
	if stability.Of(s.composition.Previous) == nil {
		return
	}
	s.composition.Previous = stability.Observe(s.composition, stability.Observation{
		Ready: s.health.Summary == v1alpha1.SummaryActive, RollingOut: string(rollingOut(plan)), Time: time.Now(),
	})
}

// rollingOut is the first node with a workload that has not finished its own rollout; empty if there is none.
func rollingOut(plan *engine.Plan) v1alpha1.NodeID {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if child.Observed != nil && readiness.IsRollingOut(child.Observed) {
				return plan.Nodes[i].ID
			}
		}
	}
	return ""
}
