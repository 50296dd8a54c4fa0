package rollout

import (
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// StatusFor is the state of a rollout as it applies to one instance. If its present revision has broken the instance, it waits for
// no step: the new revision may be the repair.
func StatusFor(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition, conditions []metav1.Condition) *v1alpha1.RolloutStatus {
	// The children of a held instance may have the revision already. If its hold ended with the earlier one, that would turn them back.
	if AwaitsReturn(rollout) && composition.Hold != "" {
		return OnceTried(rollout)
	}
	// A stage that is not reached is to be safe from the new revision, whatever else happens to its instances.
	mayPass := rollout.State == v1alpha1.RolloutProgressing || (rollout.State == v1alpha1.RolloutWaiting && HasUnfinishedRevision(rollout, composition))
	if !mayPass || !isBrokenByRevision(rollout, composition, conditions) {
		return rollout
	}
	open := *rollout
	open.State, open.Position = v1alpha1.RolloutProgressing, math.MaxInt64
	return &open
}

// HasUnfinishedRevision says whether an instance has a revision whose rollout did not complete. With the strategy Manual, none has.
func HasUnfinishedRevision(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition) bool {
	return rollout.Strategy != v1alpha1.RolloutManual && composition.GraphRevision > rollout.CompletedRevision
}

func isBrokenByRevision(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition, conditions []metav1.Condition) bool {
	previous, ready := composition.Previous, meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	switch {
	case previous == nil, !previous.Ready, ready == nil, HasOutage(composition):
		return false
	case IsFlapping(previous.Stability):
		return true
	case HasUnfinishedRevision(rollout, composition):
		isUnfinished := previous.Stability != nil && (previous.Stability.RollingOut != "" || previous.Stability.Refused != "")
		isUnready := ready.Status != metav1.ConditionTrue && !engine.IsUnfitReason(ready.Reason)
		return isUnready || isUnfinished
	default:
		// A completed revision has worked once. A Pod that restarts during this rollout must not expose its instance to an untried one.
		return hasUnreadyChild(composition) && rollout.StartTime != nil && !rollout.StartTime.Before(&ready.LastTransitionTime)
	}
}

func hasUnreadyChild(composition v1alpha1.Composition) bool {
	return slices.ContainsFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool {
		return row.State == v1alpha1.StateApplied || row.State == v1alpha1.StateUnhealthy
	})
}
