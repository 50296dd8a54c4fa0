package compose

import (
	"context"
	"maps"

	"go.opendefense.cloud/krop/pkg/engine"
)

// trial dry-runs a request in a work of its own, from the objects that this one has read. It reserves no names. If fresh is set, it uses no
// cached answer of a function. Both results are nil if the inventory can't be read.
func (w *work) trial(ctx context.Context, request Request, fresh bool) (*work, *engine.Plan) {
	request.Seen, request.Cached, request.Names = w.inventory.seen(), nil, nil
	for key := range w.inventory.cached() { // trials decide about holds and data
		delete(request.Seen, key)
	}
	trial, err := w.scope.composer.begin(ctx, request, modeOf(request, forTrial))
	if err != nil {
		return nil, nil
	}
	trial.planner.calls.compares = fresh
	maps.Copy(trial.reader.references, w.reader.references)
	for key := range w.reader.caching.references {
		delete(trial.reader.references, key)
	}
	trial.reader.observe(ctx, 0)
	return trial, trial.checkAll(ctx, trial.planner.plan(ctx))
}

// stored is the request for the instance as it was before the update.
func (r Request) stored() Request {
	r.Instance, r.Before = r.Before, nil
	return r
}
