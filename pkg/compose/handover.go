package compose

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/api/composite"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// statusRounds is how often a create recomputes the composite's status before it checks any child. A status with a time never settles.
const statusRounds = maxChanges - 1

// beginTakeover only fails for a create, which must not be stored with the wrong identity. Otherwise, the pipeline fails.
func (w *work) beginTakeover(ctx context.Context, stored v1alpha1.Composition) error {
	w.scope.takeover.Identity = stored.Composite
	isNew := w.scope.mode.checksOnly && w.scope.mode.isCreate && stored.ObservedGeneration == 0 && stored.Composite == nil
	if pipeline := w.scope.request.Program.Pipeline; pipeline == nil || pipeline.Composite == nil {
		return nil
	}
	if !isNew && stored.Composite == nil {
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
	instance, err := w.scope.takeover.BecomeComposite(w.scope.request.Instance)
	if err != nil {
		return err
	}
	presetStatus(instance, record.Status)
	w.scope.request.Instance, w.planner.calls.statusRounds = instance, statusRounds
	return nil
}

// presetStatus sets the author's fields of an instance that BecomeComposite has copied.
func presetStatus(instance *unstructured.Unstructured, fields map[string]any) {
	status, _ := instance.Object["status"].(map[string]any)
	for name, value := range runtime.DeepCopyJSON(fields) {
		if name != "conditions" {
			status[cmp.Or(composite.StatusNames[name], name)] = value
		}
	}
}

// refreshStatus says whether the handed objects give a newer status than the record has. That may be months old if the instance was lost.
func (p *planner) refreshStatus(plan *engine.Plan) bool {
	if p.calls.statusRounds == 0 || !p.showStatus(plan) {
		p.calls.statusRounds = 0
		return false
	}
	p.calls.statusRounds--
	presetStatus(p.scope.request.Instance, plan.Status)
	return true
}

// stopsForHanded stops the pipeline if its answer would leave a running resource for a new one, and says whether it has.
func (p *planner) stopsForHanded(plan *engine.Plan) bool {
	if p.calls.stopped != nil {
		return false
	}
	err := p.scope.takeover.CheckAnswer(plan)
	if err != nil {
		p.stop(err)
	}
	return err != nil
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

// withInherited is the existing object as an apply has to see it.
func (w *writer) withInherited(a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if w.scope.takeover.Identity == nil || a.child.Key.Target != v1alpha1.TargetHost || !isReleased(live) {
		return live, nil
	}
	return composite.WithInheritedFields(live)
}
