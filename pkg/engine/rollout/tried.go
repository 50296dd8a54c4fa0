package rollout

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

// AwaitsReturn says whether a complete rollout begins again when a skipped instance returns.
func AwaitsReturn(rollout *v1alpha1.RolloutStatus) bool {
	return rollout.State == v1alpha1.RolloutComplete && rollout.Untried
}

// OnceTried is the state that the rollout of an untried revision is heading for, in which all instances may have it. That shows what else
// keeps an instance from the revision. Any other state is returned as it is.
func OnceTried(rollout *v1alpha1.RolloutStatus) *v1alpha1.RolloutStatus {
	if !rollout.Untried || rollout.State == v1alpha1.RolloutStopped || rollout.State == v1alpha1.RolloutPaused {
		return rollout
	}
	tried := *rollout
	tried.State, tried.Untried = v1alpha1.RolloutComplete, false
	return &tried
}
