package functions

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// removeIfDue goes on with the deletion of a Function that somebody has deleted, or whose provider is lost.
func (f *reconciler) removeIfDue(ctx context.Context, stored *v1alpha1.Function) (isLeaving bool, err error) {
	provider := f.loop.Provider(ctx, stored.Status.ProviderLostAt)
	if stored.Status.ProviderLostAt = provider.LostAt; stored.DeletionTimestamp != nil {
		return true, f.finalize(ctx, stored, provider)
	}
	if !provider.IsGone() {
		return false, nil
	}
	if users, err := f.users.of(ctx, f.loop.Key); err != nil || len(users) > 0 {
		return false, nil
	}
	// krop's own deletions count as forced, so the image goes first.
	if err := f.removeImage(ctx, stored, provider.Overdue); err != nil {
		return true, err
	}
	return true, f.objects.DeleteWithProvider(ctx, stored, provider)
}

// finalize lets the Function go once its image no longer runs.
func (f *reconciler) finalize(ctx context.Context, deleted *v1alpha1.Function, provider kinds.Provider) error {
	if slices.Contains(deleted.Finalizers, v1alpha1.Finalizer) {
		if err := f.removeImage(ctx, deleted, kinds.IsForced(deleted) || provider.Overdue); err != nil {
			return err
		}
	}
	return cmp.Or(f.objects.Report(ctx, deleted), f.objects.Release(ctx, deleted, provider))
}

// removeImage reports a failure in the status. If mayGiveUp is set, it only waits for pods that are ending, and logs other failures.
func (f *reconciler) removeImage(ctx context.Context, stored *v1alpha1.Function, mayGiveUp bool) error {
	if stored.Spec.Image == "" || f.Images == nil {
		return nil
	}
	err := f.Images.Remove(ctx, stored)
	switch {
	case err != nil && mayGiveUp && functionclient.ProblemOf(err).Reason != v1alpha1.ReasonPodsNotReady:
		klog.FromContext(ctx).Info("objects of a deleted function may remain on its host", "err", err)
		return nil
	case err != nil:
		return f.report(ctx, stored, err)
	}
	return nil
}
