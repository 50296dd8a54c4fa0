package compose

import (
	"context"
	"maps"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Remembered children together with newer ones may be a state that never existed, until their next event. That is good enough for a status
// that people read, and for nothing that krop acts on: children, functions, a parent or a rollout.

// firstPlan observes the children and plans. It reads remembered children only if it has to.
func (w *work) firstPlan(ctx context.Context) *engine.Plan {
	remembered := w.request.Remembered
	if len(remembered) == 0 || w.request.Seen != nil || w.request.Program.Pipeline != nil || IsNestedInstance(w.request.Instance) {
		w.observe(ctx)
		return w.plan(ctx)
	}
	w.request.Seen = maps.Clone(remembered)
	w.observe(ctx)
	w.request.Seen = nil
	if plan := w.plan(ctx); w.changesOnlyDetails(plan) {
		return plan
	}
	var unread []reading
	for _, row := range w.rows {
		if object := remembered[row.Key()]; object != nil && w.child(row.Key()).live == object {
			unread = append(unread, reading{key: row.Key(), gvr: w.request.version(row)})
		}
	}
	w.readAll(ctx, unread)
	return w.plan(ctx)
}

// changesOnlyDetails says whether the plan writes and prunes no child, and leaves the instance as ready and as failed as it is.
func (w *work) changesOnlyDetails(plan *engine.Plan) bool {
	if len(w.next(plan)) > 0 || len(engine.Stale(plan, w.rows)) > 0 {
		return false
	}
	instance, state := w.request.Instance, w.composer.summarize(w.request, plan, w.describeRows(plan), nil).Summary
	return engine.IsReady(instance) == (state == v1alpha1.SummaryActive) && engine.HasFailed(instance) == (state == v1alpha1.SummaryError)
}
