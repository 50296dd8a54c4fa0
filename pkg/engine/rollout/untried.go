package rollout

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A skipped instance can return at any time, and then gets the revision at once if its position is open. So while some are skipped and no
// instance has vouched for the revision, a step names its instances, and opens no other position.

// maxFirst bounds the UIDs in the blueprint's status.
const maxFirst = 100

// protectsSkipped says whether skipped instances have to be kept from the revision. They don't if the first step takes all anyway.
// Withheld children are protected like skipped instances: they get the revision whenever their object comes. So are workloads without Pods.
func protectsSkipped(next *v1alpha1.RolloutStatus, queue []Instance, in Situation) bool {
	steps := settingsOf(in.Settings).steps
	if !next.Untried || len(steps) == 0 {
		return false
	}
	movesAllAtOnce := steps[0] == step{number: 100, isPercentage: true}
	isIncomplete := func(i Instance) bool { return lacksChildren(i.Composition) || lacksPods(next, i) }
	if !movesAllAtOnce && slices.ContainsFunc(queue, isIncomplete) {
		return true
	}
	all := len(queue)
	for _, i := range in.Instances {
		mayReturn := next.Strategy != v1alpha1.RolloutManual || i.Choice.Latest
		if mayReturn && isSkipped(next, i) && i.Composition.GraphRevision < next.Revision {
			all++
		}
	}
	return all > len(queue) && all > steps[0].of(all)
}

// isSkipped says whether the rollout goes on without an instance.
func isSkipped(next *v1alpha1.RolloutStatus, i Instance) bool {
	isInItsOwnWay := isRejected(next, i) && i.Composition.Rejected.Local
	return !i.Choice.follows(next.Strategy) || i.AwaitsClaim || i.Paused || hasFailed(next, i.Consumer) || isInItsOwnWay
}

// isCanary says whether a moved instance shows that the revision works by staying ready. One with a child that refused its spec before
// shows nothing about a changed child.
func isCanary(next *v1alpha1.RolloutStatus, i Instance) bool {
	if lacksChildren(i.Composition) || lacksPods(next, i) {
		return false
	}
	return mustBeReady(next, i) && (i.Composition.Previous.Refusals == 0 || stabilityOf(next, i) == nil)
}

// wouldBeCanary says whether an instance is a canary, or will be one once it is moved.
func wouldBeCanary(next *v1alpha1.RolloutStatus, i Instance) bool {
	if i.Composition.GraphRevision >= next.Revision {
		return isCanary(next, i)
	}
	previous := Previous(next, i.Composition, i.Health == Ready)
	return previous.Ready && previous.Refusals == 0 && !lacksPods(next, i)
}

// nextToTry returns the instances of the next step that protects skipped ones; none if the queue has nothing left to show or to move.
// Canaries come first. Without any, each step doubles the number of moved instances.
func nextToTry(next *v1alpha1.RolloutStatus, queue []Instance, first step) (uids []string) {
	var affected, canaries, others []string
	for _, i := range queue {
		switch {
		case !wouldBeCanary(next, i):
			if awaitsMove(next, i) {
				others = append(others, string(i.UID))
			}
		case i.Composition.GraphRevision > next.CompletedRevision: // a correction puts no further instance at risk
			affected = append(affected, string(i.UID))
		default:
			canaries = append(canaries, string(i.UID))
		}
	}
	uids, size := slices.Concat(affected, canaries), first.of(len(queue))
	if len(uids) == 0 {
		uids, size = others, max(size, len(queue)-len(others))
	}
	return uids[:min(len(uids), size, maxFirst)]
}

// awaitsMove says whether an instance lacks the revision, and a step would not end without it.
func awaitsMove(next *v1alpha1.RolloutStatus, i Instance) bool {
	return i.Composition.GraphRevision < next.Revision && (!isRejected(next, i) || isHeldBack(next, i))
}
