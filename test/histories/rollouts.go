package histories

import (
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// rolloutOf is complete, or has reached no instance yet.
func (o *offer) rolloutOf(revision int64) *v1alpha1.RolloutStatus {
	status := rollout.Completed(revision)
	if o.finished != nil {
		status.State, status.CompletedRevision = v1alpha1.RolloutProgressing, o.previous.served[0].Program.Revision
	}
	return status
}

// slowly leaves the existing instances on their revision, until the rollout finishes or the next edit comes.
func slowly(edit func(*position) *action) func(*position) *action {
	return func(p *position) *action {
		a := edit(p)
		if a == nil || p.view.RollingOut {
			return nil
		}
		slow := *a
		slow.id += "slowly"
		slow.do = func(w *world) error {
			if err := a.do(w); err != nil {
				return err
			}
			begun := *w.offer
			begun.id, begun.finished = begun.id+"slowly", w.offer
			w.start(w.memory.objects, &begun)
			return nil
		}
		return &slow
	}
}

func finishRollout(p *position) *action {
	if !p.view.RollingOut {
		return nil
	}
	return &action{id: "finish", do: func(w *world) error {
		w.start(w.memory.objects, w.offer.finished)
		return nil
	}}
}

func rollBack(p *position) *action {
	if p.offer.previous == nil {
		return nil
	}
	return &action{id: "rollback", request: judge.Edit, edition: p.offer.previous.edition, do: (*world).rollBack}
}

// rollBack undoes the last edit as krop rollback does, without consent to any loss.
func (w *world) rollBack() error {
	present, target := w.offer.spec(), w.offer.previous
	spec := engine.WithGraph(present, target.spec())
	spec.Schema = rollback.Schema(present.Schema, spec.Schema, budget.Limits{})
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&spec)
	must(err)
	dropNulls(fields)
	edited := w.published.get(blueprintKey)
	edited.Object["spec"] = fields
	if _, err := w.blueprints.update(edited, false); err != nil {
		return err
	}
	w.start(w.memory.objects, w.keepOffer(w.offer.id+"rollback", target.edition))
	return nil
}

func (o *offer) spec() v1alpha1.ResourceGraphDefinitionSpec {
	var stored v1alpha1.ResourceGraphDefinition
	must(runtime.DefaultUnstructuredConverter.FromUnstructured(o.stored[blueprintKey].object.Object, &stored))
	return stored.Spec
}
