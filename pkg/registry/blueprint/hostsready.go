package blueprint

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// setHostsReady sets or removes the condition HostsReady.
func (r *Reconciler) setHostsReady(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (changed bool) {
	if r.Hosts == nil {
		return false
	}
	var problems []string
	for _, name := range hostNames(blueprint) {
		if _, err := r.Hosts.On(exportOf(blueprint).Host(name)).HostNamespaces(ctx); isHostError(err) {
			problems = append(problems, err.Error())
		}
	}
	if len(problems) == 0 {
		return meta.RemoveStatusCondition(&blueprint.Status.Conditions, v1alpha1.ConditionHostsReady)
	}
	return meta.SetStatusCondition(&blueprint.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionHostsReady, Status: metav1.ConditionFalse, ObservedGeneration: blueprint.Generation,
		Reason: v1alpha1.ReasonHostNotReady, Message: engine.Truncated(strings.Join(problems, "; ")),
	})
}
