package compose

import (
	"errors"
	"slices"

	"go.opendefense.cloud/krop/pkg/engine"
)

// A revision's dry runs keep an instance from ending up between two revisions. That can't happen if the revision is a single write, which
// succeeds or fails as a whole. Such a write is its own check.

// ErrNeedsDryRun says that an Apply with SparesDryRun has left the instance its revision. A Preflight without that tells why.
var ErrNeedsDryRun = errors.New("the revision needs a dry run")

// loneUpdate returns the only write of the plan, if that can do without a dry run. A write without an answer may have happened, and is
// undone if the instance then keeps its revision. So it must not be one of data or of a workload.
func (w *work) loneUpdate(plan *engine.Plan) (attempt, bool) {
	next := w.next(plan)
	if len(next) != 1 || len(w.inventory.unsettled) != 1 || w.inventory.unstored || w.scope.move != nil { // dependents are unsettled too
		return attempt{}, false
	}
	a := next[0]
	isInPlace := a.child.Observed != nil && a.foreign == nil && a.row.UID != "" && !a.node.UpdatePolicy.Replaces()
	if !isInPlace || a.row.Nested || mayHoldData(a.row) || a.changesWorkload() || plan.StatusError != nil {
		return attempt{}, false
	}
	isUncertain := func(node engine.NodePlan) bool {
		isFailed := func(child engine.Child) bool {
			state := w.inventory.child(child.Key)
			return state.err != nil || state.delay != nil
		}
		isDecided := node.Outcome == engine.Desired || node.Outcome == engine.Ignored
		return node.Err != nil || !isDecided || slices.ContainsFunc(node.Children, isFailed)
	}
	return a, !slices.ContainsFunc(plan.Nodes, isUncertain) && !w.restsOnAll(plan) // as after a restore
}

// spareDryRun counts a lone update as checked, if the request allows that.
func (w *work) spareDryRun(plan *engine.Plan) bool {
	if !w.scope.request.SparesDryRun {
		return false
	}
	a, isLone := w.loneUpdate(plan)
	if isLone {
		w.inventory.child(a.child.Key).settled = a.hash()
	}
	return isLone
}

// lacksDryRun says whether the children have changed since Preflight has spared their dry run.
func (w *work) lacksDryRun(plan *engine.Plan) bool {
	if !w.scope.request.SparesDryRun {
		return false
	}
	_, isLone := w.loneUpdate(plan)
	return !isLone
}
