package blueprint

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/registry"
)

// advanceDeleted withdraws a blueprint. While that waits for consumers, their instances still get edits.
func (r *Reconciler) advanceDeleted(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, compiled *Compiled, program *engine.Program, revisions history) error {
	waiting := r.withdraw(ctx, blueprint)
	var left *InstancesLeftError
	if !errors.As(waiting, &left) || errors.Is(waiting, errChanged) || isFinal(blueprint) || hasUncheckedEdit(blueprint) {
		return waiting
	}
	var err error
	if compiled == nil && program != nil && isCompiled(blueprint) && program.Revision == blueprint.Status.Revision {
		// Publishing at each attempt could bring back the export that another replica has just removed.
		err = r.continueRollout(ctx, blueprint, program, revisions)
	} else {
		err = r.publishNewest(ctx, blueprint, compiled, program, revisions)
	}
	switch {
	case compiled != nil: // a request only asks about its edit
		return err
	case apierrors.IsInvalid(err): // the status has it, and it would delay the next look at the instances
		return waiting
	default:
		return errors.Join(waiting, err)
	}
}

// continueRollout takes the next step for a revision that is published already.
func (r *Reconciler) continueRollout(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program, revisions history) error {
	instances, err := r.instancesOf(ctx, blueprint)
	if err != nil {
		return err
	}
	summaries := r.summaries.update(program.Export, instances)
	needsOf(summaries).setHealthy(blueprint)
	setPublished(blueprint, program, nil)
	return r.rollOut(ctx, blueprint, revisions, rollout.Situation{
		Newest: program.Revision, Published: program.Revision, Instances: r.candidates(program, revisions, summaries),
	})
}

// makeFinal must succeed before anything of a blueprint is removed. It fails with InstancesLeftError while an unforced deletion has to
// wait, and with errChanged if the deletion was cancelled since the blueprint was read. served may be nil.
func (r *Reconciler) makeFinal(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, served *registry.Served) error {
	if served != nil {
		if err := closeGate(ctx, served); err != nil {
			return err
		}
	}
	if isFinal(blueprint) {
		return nil
	}
	if served != nil && !isForced(blueprint) {
		if err := r.deleteInstances(ctx, served, false); err != nil {
			return err
		}
	}
	set(blueprint, v1alpha1.ConditionDeletionFinal, metav1.ConditionTrue, v1alpha1.ReasonDeleting, deletionIsFinal)
	return r.updateStatus(ctx, blueprint)
}

func isFinal(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return meta.IsStatusConditionTrue(blueprint.Status.Conditions, v1alpha1.ConditionDeletionFinal)
}

func closeGate(ctx context.Context, served *registry.Served) error {
	if err := served.Gate.Close(ctx); err != nil {
		return fmt.Errorf("waiting for instances that are being created: %w", err)
	}
	return nil
}

// openGate lets new instances in, unless the blueprint is being deleted. The caller holds its lock.
func (r *Reconciler) openGate(blueprint *v1alpha1.ResourceGraphDefinition) {
	served := r.Catalog.Storage(exportOf(blueprint))
	if blueprint.DeletionTimestamp == nil && served != nil && served.Blueprint() == blueprint.Name {
		served.Gate.Open()
	}
}
