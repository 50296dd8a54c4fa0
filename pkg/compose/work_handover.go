package compose

import (
	"context"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/handover"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// beginTakeover only fails for a create, which must not be stored with the wrong identity. Otherwise, the pipeline fails.
func (w *work) beginTakeover(ctx context.Context, stored v1alpha1.Composition) error {
	w.scope.takeover.Identity = stored.Composite
	isNew := w.scope.mode.checksOnly && w.scope.mode.isCreate && stored.ObservedGeneration == 0 && stored.Composite == nil
	awaitsObjects := stored.Composite != nil && w.scope.request.Program.Pipeline != nil
	if !handover.IsPossible(w.scope.request.subject()) || (!isNew && !awaitsObjects) {
		return nil
	}
	err := w.observeHanded(ctx, isNew)
	if err == nil {
		return nil
	}
	if !engine.IsPipelineError(err) {
		logger(ctx, w.scope.request).Info("handover can't be read", "err", engine.Truncated(err.Error()))
		err = &engine.UnavailableError{Message: "krop can't find out now whether the provider has resources for this instance; its log has the details", Cause: err}
	}
	if isNew {
		return reject(w.scope.request, []rejection.Finding{{Err: err}})
	}
	w.planner.stop(err)
	return nil
}

// observeHanded reads the waiting objects. A new instance also gets the identity and the status of their composite.
func (w *work) observeHanded(ctx context.Context, isNew bool) error {
	candidates, err := w.scope.takeover.Read(ctx, w.scope.composer.planes, w.scope.request.subject(), w.inventory.rows)
	for _, candidate := range candidates {
		w.inventory.recordRead(reading{key: candidate.Child, object: candidate.Object})
		try := w.inventory.attemptOf(&engine.NodePlan{Node: candidate.Node}, engine.Child{Key: candidate.Child})
		if try.foreign == nil || w.ownership.isAvailable(try) {
			w.scope.takeover.Show(candidate)
		}
	}
	record := w.scope.takeover.Record()
	if err != nil || record == nil || !isNew {
		return err
	}
	instance, err := w.scope.takeover.BecomeComposite(w.scope.request.Instance, w.scope.request.Program.FirstIDs)
	if err != nil {
		return err
	}
	presetStatus(instance, record.Status)
	w.scope.request.Instance, w.planner.calls.statusRounds = instance, statusRounds
	return nil
}

// nestedFirst holds back other writes until the nested composites are instances. Before that, functions lack their connection details.
func (w *work) nestedFirst(next []attempt) []attempt {
	isWaiting := func(a attempt) bool { return w.scope.takeover.IsWaiting(a.child) }
	isNested := func(a attempt) bool { return isWaiting(a) && a.child.Key.Target != v1alpha1.TargetHost }
	hasFailed := func(key v1alpha1.ObjectKey) bool {
		state := w.inventory.children[key]
		return state != nil && state.err != nil && w.inventory.observed[key] == nil
	}
	switch {
	case w.scope.mode.checksOnly:
		return next
	case slices.ContainsFunc(next, isNested):
		return slices.DeleteFunc(next, func(a attempt) bool { return !isNested(a) })
	case slices.ContainsFunc(w.scope.takeover.WaitingNested(), hasFailed): // new children go on, since it may need one of them
		return slices.DeleteFunc(next, isWaiting)
	default:
		return next
	}
}
