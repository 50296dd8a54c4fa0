package blueprint

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// followDependencies stores the conditions AdmissionEnforced, HostsReady, DefaultInstancesCreated and AcceptsOrders. Like followRouting, it
// does so in every state of the blueprint, and returns the error that decides when to try again.
func (r *Reconciler) followDependencies(ctx context.Context, key v1alpha1.InstanceKey, ensured error) error {
	stored, err := r.get(ctx, key) // without what a failed advance has left in the status
	if err == nil {
		changes := []bool{r.setAdmission(stored), r.setHostsReady(ctx, stored), r.setDefaultInstances(stored), r.setAcceptsOrders(stored)}
		if slices.Contains(changes, true) {
			err = r.updateStatus(ctx, stored)
		}
	}
	if err != nil && !apierrors.IsNotFound(err) && (ensured == nil || errors.Is(ensured, errPaused) || apierrors.IsInvalid(ensured)) {
		return err
	}
	return ensured
}

func (r *Reconciler) setAdmission(blueprint *v1alpha1.ResourceGraphDefinition) (changed bool) {
	if r.Policies == nil {
		return false
	}
	condition := r.Policies.Condition(r.keyOf(blueprint).Cluster, blueprint.Name)
	if condition.Type == "" {
		return meta.RemoveStatusCondition(&blueprint.Status.Conditions, v1alpha1.ConditionAdmissionEnforced)
	}
	condition.ObservedGeneration = blueprint.Generation
	return meta.SetStatusCondition(&blueprint.Status.Conditions, condition)
}
