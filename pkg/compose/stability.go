package compose

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/readiness"
	"go.opendefense.cloud/krop/internal/api/stability"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// recordRevisionChange stores what must be known after a crash, before children are written for another revision: that revision, the next
// counter, and that a workload changes. The next pass would find that up to date, and the rollout would not wait for it.
func (ap *applier) recordRevisionChange(ctx context.Context, next []attempt, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, error) {
	counter, isFirstChange := ap.inventory.counterOfRevision(), !ap.inventory.workloadChanged && ap.revisionChangesWorkload(next)
	if counter == ap.inventory.counter && !isFirstChange {
		return stored, nil
	}
	ap.inventory.workloadChanged = ap.inventory.workloadChanged || isFirstChange
	return ap.recordCounter(ctx, counter, stored, statuses)
}

func (ap *applier) revisionChangesWorkload(next []attempt) bool {
	// Children that wait for others get the revision in a later pass.
	isMoving := ap.scope.movesRevision() || !engine.IsReady(ap.scope.request.Instance)
	return isMoving && stability.CanBegin(ap.scope.request.Previous) && slices.ContainsFunc(next, attempt.changesWorkload)
}

// changesWorkload counts each custom resource as a workload, since its operator may run anything.
func (a attempt) changesWorkload() bool {
	kind := a.node.GVK.GroupKind()
	if !readiness.IsWorkload(kind) && !engine.IsCustom(kind.Group) {
		return false
	}
	return a.child.Observed == nil || hashOf(a.child.Observed) != a.hash()
}

// previous is what the status says about the instance's move to its revision.
func (inv *inventory) previous() *v1alpha1.PreviousRevision {
	if inv.workloadChanged {
		return stability.Begin(inv.scope.request.Previous)
	}
	return inv.scope.request.Previous
}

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
