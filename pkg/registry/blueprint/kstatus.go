package blueprint

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// setKstatus tells Helm and Flux whether to wait or to fail. Ready alone would not do: it is about the API, which is served whatever
// becomes of a rollout.
func setKstatus(blueprint *v1alpha1.ResourceGraphDefinition) {
	wanted, cause := kstatusOf(blueprint)
	for _, condition := range []string{v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled} {
		if condition == wanted {
			set(blueprint, condition, metav1.ConditionTrue, cause.Reason, cause.Message)
		} else {
			meta.RemoveStatusCondition(&blueprint.Status.Conditions, condition)
		}
	}
}

// kstatusOf returns the type of the condition that holds, if one does, and the condition that says why.
func kstatusOf(blueprint *v1alpha1.ResourceGraphDefinition) (string, metav1.Condition) {
	for _, step := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionRolledOut} {
		found := meta.FindStatusCondition(blueprint.Status.Conditions, step)
		if found == nil || found.Status == metav1.ConditionTrue {
			continue
		}
		switch found.Reason {
		case v1alpha1.ReasonRolloutWaiting: // that can take days, and no client should time out for it
		case v1alpha1.ReasonCompileFailed, v1alpha1.ReasonCycle, v1alpha1.ReasonRolloutStopped, v1alpha1.ReasonIdentityInvalid, v1alpha1.ReasonIdentityChanged:
			return v1alpha1.ConditionStalled, *found
		default:
			return v1alpha1.ConditionReconciling, *found
		}
	}
	return "", metav1.Condition{}
}
