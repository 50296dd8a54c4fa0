package compose

import (
	"context"
	"maps"

	"go.opendefense.cloud/krop/pkg/engine"
)

// firstPlan observes the children and plans. Remembered children are good enough for a status, which their next event corrects. Together
// with newer ones, they may be a state that never existed. So they are read before any child is written or pruned, or a function is called.
func (w *work) firstPlan(ctx context.Context) *engine.Plan {
	remembered := w.request.Remembered
	if len(remembered) == 0 || w.request.Seen != nil || w.request.Program.Pipeline != nil {
		w.observe(ctx)
		return w.plan(ctx)
	}
	w.request.Seen = maps.Clone(remembered)
	w.observe(ctx)
	w.request.Seen = nil
	if plan := w.plan(ctx); len(w.next(plan)) == 0 && len(engine.Stale(plan, w.rows)) == 0 {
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
