package blueprint

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// storeShards sets or removes the condition ShardsServing.
func (r *Reconciler) storeShards(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	problems := r.Routing.ShardProblems(exportOf(blueprint))
	if problems == nil && meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionShardsServing) == nil {
		return nil
	}
	stored, err := r.get(ctx, r.keyOf(blueprint))
	if err != nil {
		return err
	}
	if problems == nil {
		meta.RemoveStatusCondition(&stored.Status.Conditions, v1alpha1.ConditionShardsServing)
	} else {
		set(stored, v1alpha1.ConditionShardsServing, metav1.ConditionFalse, v1alpha1.ReasonShardUnavailable, problems.Error())
	}
	return r.updateStatus(ctx, stored)
}
