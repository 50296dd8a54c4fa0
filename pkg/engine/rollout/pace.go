package rollout

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// maxRestarting is how many instances may restart at a time with the default steps, like a Deployment's default maxUnavailable.
var maxRestarting = step{number: 25, isPercentage: true}

// pacedPosition is how far the queue can be opened now without too many restarts. The instances that have been moved tell whether the
// revision restarts anything.
func pacedPosition(next *v1alpha1.RolloutStatus, queue []Instance, spec *v1alpha1.Rollout) int64 {
	hasOwnSteps := spec != nil && len(spec.Steps) > 0
	if hasOwnSteps || !slices.ContainsFunc(queue, func(i Instance) bool { return stabilityOf(next, i) != nil }) {
		return positions
	}
	// An operator may keep its old status for a while. If one instance has shown that, the others are likely to restart late too.
	restartsLate := slices.ContainsFunc(queue, func(i Instance) bool { return hasRelapsed(next, i) })
	room, open := maxRestarting.of(len(queue)), reached(next, queue)
	for at, i := range queue {
		isAboutTo := awaitsMove(next, i) && (i.Health == Ready || isHeldBack(next, i))
		mayYet := restartsLate && !hasRelapsed(next, i) && IsStabilityAwaited(next, i.Composition)
		if isAboutTo || isBroken(next, i) || mayYet {
			room--
		}
		switch {
		case room >= 0:
		case at <= open:
			return next.Position
		default:
			return position(next, queue[at-1].UID) + 1
		}
	}
	return positions
}

func hasRelapsed(next *v1alpha1.RolloutStatus, i Instance) bool {
	record := stabilityOf(next, i)
	return record != nil && record.Relapses > 0
}
