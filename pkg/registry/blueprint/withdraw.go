package blueprint

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry"
)

// InstancesLeftError says that a blueprint has to wait for its instances to go.
type InstancesLeftError struct {
	// Count of the instances that are stored.
	Count int
	// Deleting says that they are being deleted; otherwise somebody has to delete them.
	Deleting bool
	// Example is one of them, and what it waits for.
	Example string
}

// Error counts them.
func (e *InstancesLeftError) Error() string {
	if e.Deleting {
		return fmt.Sprintf("waiting for the deletion of %s, for example %s", v1alpha1.Count(e.Count, "instance"), e.Example)
	}
	return fmt.Sprintf("%s must be deleted first, for example %s", v1alpha1.Count(e.Count, "instance"), e.Example)
}

// withdraw takes the next steps of a deletion. The blueprint goes once no instance is left; until then, its status says what it
// waits for.
func (r *Reconciler) withdraw(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	err := r.unpublish(ctx, blueprint)
	var left *InstancesLeftError
	if errors.As(err, &left) {
		set(blueprint, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonDeleting, left.Error()+howToCancel(blueprint))
		return errors.Join(err, r.updateStatus(ctx, blueprint))
	}
	if err != nil {
		return err
	}
	return r.release(ctx, blueprint)
}

// unpublish unpublishes the blueprint and stops serving it. It fails with InstancesLeftError if instances are left.
func (r *Reconciler) unpublish(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	served, err := r.storageOf(ctx, blueprint)
	if err != nil {
		return err
	}
	if err := r.makeFinal(ctx, blueprint, served); err != nil || served == nil {
		return err
	}
	if err := r.deleteInstances(ctx, served, isForced(blueprint)); err != nil {
		return err
	}
	if err := r.Publisher.Unpublish(ctx, served.Export, blueprint.Name); err != nil {
		return err
	}
	// A replica that didn't know of the deletion may have created instances until now.
	if err := r.deleteInstances(ctx, served, true); err != nil {
		return err
	}
	r.stop(served.Export)
	return nil
}

// deleteInstances fails while instances are left. With force, it deletes them.
func (r *Reconciler) deleteInstances(ctx context.Context, served *registry.Served, force bool) error {
	instances, err := served.Records.List(ctx)
	if err != nil || len(instances) == 0 {
		return err
	}
	if force {
		for i := range instances {
			if instances[i].GetDeletionTimestamp() != nil && instances[i].GetAnnotations()[v1alpha1.AnnotationForceDelete] != "" {
				continue
			}
			err := deletion.Run(deletion.Facts{Cause: v1alpha1.CauseBlueprintDeleted}, func() error {
				return served.Records.DeleteWithBlueprint(ctx, registry.KeyOf(served.Export, &instances[i]))
			})
			if err != nil && !apierrors.IsNotFound(err) {
				return err
			}
		}
		if err := r.Controller.Serve(served.Export, served.Programs, served.Records); err != nil { // it may not be served
			return err
		}
	}
	example := describeInstance(&instances[0])
	if others := v1alpha1.OthersFinalizers(&instances[0]); len(others) > 0 {
		example += fmt.Sprintf(" (finalizers: %s)", strings.Join(others, ", "))
	}
	return &InstancesLeftError{Count: len(instances), Deleting: force, Example: example}
}

// release deletes the blueprint's revisions and takes krop's finalizer off.
func (r *Reconciler) release(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	key := r.keyOf(blueprint)
	if err := errors.Join(r.Revisions.DeleteAll(ctx, key), r.forgetAbsence(ctx, blueprint)); err != nil {
		return err
	}
	stored, err := r.records.Get(ctx, key)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if len(blueprint.Finalizers) == 0 {
		stored.SetFinalizers(nil) // see deleteLost
	}
	return r.records.Finalize(ctx, stored)
}
