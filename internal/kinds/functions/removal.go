package functions

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// removeIfDue goes on with the deletion of a Function that somebody has deleted, or whose provider is lost.
func (f *follower) removeIfDue(ctx context.Context, stored *v1alpha1.Function) (isLeaving bool, err error) {
	f.provider.Check(ctx, f.Providers, f.key.Cluster, stored.Status.ProviderLostAt)
	if stored.DeletionTimestamp != nil {
		return true, f.finalize(ctx, stored)
	}
	if f.provider.LostAt == nil {
		return false, nil
	}
	facts := f.provider.Facts(f.GracePeriod)
	users, err := f.users.of(ctx, f.key)
	if facts.NotEmpty = err != nil || len(users) > 0; !deletion.Decide(facts).Removes() {
		return false, nil
	}
	// kcp deletes none of krop's kinds with a workspace. krop's own deletions count as forced, so the image goes first.
	return true, deletion.Run(facts, func() error {
		if err := f.removeImage(ctx, stored, f.provider.IsOverdue(f.GracePeriod)); err != nil {
			return err
		}
		klog.FromContext(ctx).Info("deleting function", "reason", facts.Cause)
		return f.records.DeleteExactly(ctx, recordKey(f.key), stored.UID)
	})
}

// finalize takes krop's finalizer off once the image no longer runs. Others' finalizers go too if they can't reach the Function any more.
func (f *follower) finalize(ctx context.Context, deleted *v1alpha1.Function) error {
	if slices.Contains(deleted.Finalizers, v1alpha1.Finalizer) {
		if err := f.removeImage(ctx, deleted, isForced(deleted) || f.provider.IsOverdue(f.GracePeriod)); err != nil {
			return err
		}
	}
	stored, _, err := f.get(ctx, f.key)
	if err != nil || stored.GetUID() != deleted.UID {
		return err
	}
	if f.provider.Ending || f.provider.IsOverdue(f.GracePeriod) {
		stored.SetFinalizers(nil)
	}
	return f.records.Finalize(ctx, stored)
}

// removeImage reports a failure in the status. If mayGiveUp is set, it only waits for pods that are ending, and logs other failures.
func (f *follower) removeImage(ctx context.Context, stored *v1alpha1.Function, mayGiveUp bool) error {
	if stored.Spec.Image == "" || f.Images == nil {
		return nil
	}
	err := f.Images.Remove(ctx, stored)
	switch {
	case err != nil && mayGiveUp && function.ProblemOf(err).Reason != v1alpha1.ReasonPodsNotReady:
		klog.FromContext(ctx).Info("objects of a deleted function may remain on its host", "err", err)
		return nil
	case err != nil:
		f.report(ctx, stored, function.ProblemOf(err))
	}
	return err
}

func isForced(f metav1.Object) bool {
	return f.GetAnnotations()[v1alpha1.AnnotationForceDelete] == "true"
}
