package rollout

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

// RefusalsBeforeMove counts the children of an instance whose refusal is not the fault of its next revision. If an unfinished revision
// has caused one, the next has to end it.
func RefusalsBeforeMove(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition) int32 {
	if StabilityOf(composition.Previous) != nil && composition.GraphRevision > rollout.CompletedRevision {
		return min(refusals(composition), composition.Previous.Refusals)
	}
	return refusals(composition)
}

// refusals counts the children that do not do what their spec says, although they may be ready.
func refusals(composition v1alpha1.Composition) (count int32) {
	for _, row := range composition.Resources {
		if row.Reason == v1alpha1.ReasonNotSynced || row.Reason == v1alpha1.ReasonRunFailed {
			count++
		}
	}
	return count
}
