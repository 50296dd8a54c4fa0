package compose

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// An instance's lock only holds within a process. A replica may stand still in the middle of Apply, while another one changes or
// deletes the instance. When it continues, it must neither overwrite the newer children nor leave its own behind.

// cleanupTimeout bounds what a call does about the children that it has created in vain. Its own time may be up.
const cleanupTimeout = 30 * time.Second

// checkOverwrites fails with Conflict or NotFound if the attempts would overwrite objects for an outdated instance. It is called after
// the objects were read. If one changes after that, its resourceVersion stops the write.
func (ap *applier) checkOverwrites(ctx context.Context, next []attempt, stored *unstructured.Unstructured) error {
	if ctx.Err() != nil || !slices.ContainsFunc(next, attempt.mayUndoNewer) {
		return nil
	}
	return ap.scope.request.checkCurrent(ctx, ap.instances, stored)
}

// handOverCreated is called if Apply could not store its result. It puts the children that it has created into the inventory as that is
// now. If the instance is gone, it deletes them. What it can't do is left to the sweep.
func (ap *applier) handOverCreated(ctx context.Context, statuses StatusWriter) {
	created := slices.DeleteFunc(named(ap.inventory.rows), func(row v1alpha1.ComposedResource) bool { return !ap.inventory.child(row.Key()).created })
	if len(created) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	err := retry.OnError(retry.DefaultRetry, isSuperseded, func() error {
		current, err := ap.instances.Get(ctx, ap.scope.request.instanceKey())
		switch {
		case err == nil && current.GetUID() == ap.scope.request.Instance.GetUID() && slices.Contains(current.GetFinalizers(), v1alpha1.Finalizer):
			return addRows(ctx, statuses, current, created)
		case err == nil, apierrors.IsNotFound(err):
			return ap.removeCreated(ctx, created)
		default:
			return err
		}
	})
	if err != nil {
		logger(ctx, ap.scope.request).Error(err, "children of an outdated write may be left")
	}
}

// isSuperseded says whether somebody else has changed or deleted the instance.
func isSuperseded(err error) bool { return apierrors.IsConflict(err) || apierrors.IsNotFound(err) }

// addRows adds children to an inventory that lacks them. If the instance is being deleted, it also records their UIDs: with that write, a
// replica that has found them gone starts over.
func addRows(ctx context.Context, statuses StatusWriter, instance *unstructured.Unstructured, created []v1alpha1.ComposedResource) error {
	composition, err := engine.CompositionOf(instance)
	if err != nil {
		return err
	}
	for _, row := range created {
		i := slices.IndexFunc(composition.Resources, func(listed v1alpha1.ComposedResource) bool {
			return listed.Name == row.Name && listed.Key() == row.Key()
		})
		switch {
		case i < 0:
			fate.Supersede(&row)
			composition.Resources = append(composition.Resources, row)
		case isTerminating(instance) || fate.IsLeaving(composition.Resources[i]):
			composition.Resources[i].UID = row.UID
		}
	}
	_, err = recordComposition(ctx, statuses, instance, composition)
	return err
}

func (ap *applier) removeCreated(ctx context.Context, created []v1alpha1.ComposedResource) error {
	for i := range created {
		created[i].UID = "" // so that the labels count: the other replica may have released the child
	}
	r := remover{composer: ap.scope.composer, request: ap.scope.request, inventory: ap.inventory.rows, cause: deletion.CauseSuperseded}
	_, err := r.inOrder(ctx, created, created, slices.Clone)
	return err
}
