package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Instance is what a rollout has to know of a stored instance.
type Instance struct {
	UID      types.UID
	Consumer logicalcluster.Name
	// Name is for messages: namespace, name and workspace.
	Name   string
	Choice Choice
	// Composition is from its status. Only the fields about revisions are used.
	Composition v1alpha1.Composition
	Health      Health
	// Reason why it isn't ready.
	Reason string
	// AwaitsClaim says that it keeps its revision until its consumer accepts a permission claim.
	AwaitsClaim bool
	// Paused says that krop leaves it as it is.
	Paused bool
	// Place decides about its stage. It may be wrong if IsUnplaced, since krop has not read the consumer's binding yet.
	Place      Place
	IsUnplaced bool
}

// Health of an instance.
type Health int

const (
	// NotReady instances wait for something.
	NotReady Health = iota
	// Ready instances have all children ready.
	Ready
	// Failing instances have children that can't be computed or written. krop tries again.
	Failing
	// Unhealthy instances have children that report a failure. There is nothing to wait for.
	Unhealthy
)

// Situation is what the next state of a rollout depends on.
type Situation struct {
	// Settings are the blueprint's; nil for the defaults.
	Settings *v1alpha1.Rollout
	// Newest is the newest revision. Published is the one that the blueprint's status names until now; 0 for none.
	Newest, Published int64
	// IsProven says that Newest has the content of one of the CompletedRevisions.
	IsProven  bool
	Instances []Instance
	Now       time.Time
	// Since is when the caller began to keep the status of instances up to date. Before, nobody may have noticed that they were
	// ready, so that no step times out for that.
	Since time.Time
}

// Next returns the next state of a rollout. stored is the present one; nil if none was ever stored.
func Next(stored *v1alpha1.RolloutStatus, in Situation) *v1alpha1.RolloutStatus {
	if stored == nil {
		stored = Completed(cmp.Or(in.Published, in.Newest))
	}
	if stored.Revision > in.Newest {
		return stored // another replica knows a newer revision
	}
	next := begin(stored, in)
	next.Instances = count(in.Instances)
	arrangeStages(next, in)
	switch {
	case next.State == v1alpha1.RolloutComplete:
	case len(next.Stages) > 0 && len(in.Instances) > 0:
		runStages(next, stored, in)
	default:
		if hasEnded, protects := runSteps(next, in, true); hasEnded {
			complete(next, protects)
		}
	}
	if next.State == v1alpha1.RolloutComplete {
		next.Message = describeComplete(next, in.Instances)
	}
	return next
}

// runSteps goes on as far as the instances allow. If the last step has ended, protects says that skipped instances must still be kept
// from the revision. isFinal says that nothing follows the last step.
func runSteps(next *v1alpha1.RolloutStatus, in Situation, isFinal bool) (hasEnded, protects bool) {
	if next.State == v1alpha1.RolloutStopped {
		if !next.Temporary || hasOutage(next, in.Instances) {
			return false, false
		}
		next.State, next.Temporary, next.StepStartTime = v1alpha1.RolloutProgressing, false, &metav1.Time{Time: in.Now}
	}
	for {
		queue := queueOf(next, in.Instances)
		reached := reached(next, queue)
		isLastStep := next.Position == positions || reached == len(queue)
		protects = protectsSkipped(next, queue, in)
		next.MinReadySeconds = minReadySeconds(in.Settings, isFinal && isLastStep && !protects)
		if failed, isTemporary := failureIn(next, queue[:reached], in); failed != nil {
			if !goesOnWithout(next, failed.Workspace, queue, in.Settings) {
				stop(next, failed.Message, isTemporary)
				return false, false
			}
			next.FailedConsumers = append(next.FailedConsumers, *failed)
			continue
		}
		if next.Paced && next.State == v1alpha1.RolloutProgressing && !protects {
			if further := pacedPosition(next, queue, in.Settings); further > next.Position {
				next.Position = further
				continue
			}
		}
		if waiting := cmp.Or(waitingFor(next, queue[:reached]), waitingToStayReady(next, queue[:reached])); waiting != "" {
			next.Message = waiting
			return false, false
		}
		if slices.ContainsFunc(queue[:reached], func(i Instance) bool { return isCanary(next, i) }) {
			next.Untried, protects = false, false
		}
		var toTry []string
		if protects {
			toTry = nextToTry(next, queue, settingsOf(in.Settings).steps[0])
			isLastStep = len(toTry) == 0
		}
		switch {
		case isLastStep:
			return true, protects
		case next.State == v1alpha1.RolloutPaused:
			next.Message = fmt.Sprintf("%d of %d instances have been moved to revision %d", reached, len(queue), next.Revision)
			return false, false
		case protects:
			next.First, next.Position, next.Paced, next.StepStartTime = toTry, int64(len(toTry)), false, &metav1.Time{Time: in.Now}
		default:
			beginStep(next, queue, in)
		}
	}
}

func beginStep(next *v1alpha1.RolloutStatus, queue []Instance, in Situation) {
	end := min(nextPosition(next, queue, settingsOf(in.Settings).steps), canaryPosition(next, queue))
	next.Position = min(end, pacedPosition(next, queue, in.Settings))
	next.Paced = end == positions && next.Position < end
	next.StepStartTime = &metav1.Time{Time: in.Now}
}

func stop(next *v1alpha1.RolloutStatus, message string, isTemporary bool) {
	next.State, next.Message, next.Temporary = v1alpha1.RolloutStopped, message, isTemporary
	if isTemporary {
		next.Message += "; the rollout continues by itself when this outage is over"
	}
}

// Pause returns the state of a rollout whose blueprint is paused, like all of its instances. Next continues it, and gives the step its
// whole time again.
func Pause(stored *v1alpha1.RolloutStatus) *v1alpha1.RolloutStatus {
	if stored == nil || stored.State == v1alpha1.RolloutComplete || stored.State == v1alpha1.RolloutStopped {
		return stored
	}
	next := stored.DeepCopy()
	next.State, next.Message = v1alpha1.RolloutPaused, "the blueprint is paused"
	return next
}

// begin is the stored state with the present settings. A new revision begins with the first step, also after the strategy was Manual.
func begin(stored *v1alpha1.RolloutStatus, in Situation) *v1alpha1.RolloutStatus {
	next, settings := stored.DeepCopy(), settingsOf(in.Settings)
	next.Strategy = settings.strategy
	isOwed := stored.State == v1alpha1.RolloutComplete && stored.CompletedRevision < stored.Revision && next.Strategy != v1alpha1.RolloutManual
	switch {
	case in.Newest == stored.Revision && AwaitsReturn(stored): // it is complete again at once unless an instance has returned
		next.State, next.StartTime = v1alpha1.RolloutProgressing, &metav1.Time{Time: in.Now}
	case in.Newest > stored.Revision, isOwed:
		next.Untried, next.Paced = true, false
		next.Revision, next.State, next.Position, next.FailedConsumers = in.Newest, v1alpha1.RolloutProgressing, 0, nil
		next.StartTime = &metav1.Time{Time: in.Now}
		restartStages(next, in.IsProven)
	case stored.State == v1alpha1.RolloutWaiting: // runStages finds out whether it still has to
		next.State = v1alpha1.RolloutProgressing
	}
	switch {
	case settings.paused && (next.State == v1alpha1.RolloutProgressing || next.Temporary):
		next.State = v1alpha1.RolloutPaused
	case !settings.paused && next.State == v1alpha1.RolloutPaused:
		next.State, next.StepStartTime = v1alpha1.RolloutProgressing, &metav1.Time{Time: in.Now}
	}
	next.Temporary = next.Temporary && next.State == v1alpha1.RolloutStopped
	return next
}

// complete ends a rollout. With the strategy Manual, it only was about the instances that follow the newest revision.
func complete(next *v1alpha1.RolloutStatus, isUntried bool) {
	next.Untried, next.First, next.Paced = isUntried, nil, false
	next.State, next.Position, next.StepStartTime = v1alpha1.RolloutComplete, 0, nil
	next.StartTime, next.MinReadySeconds, next.SoakStartTime = nil, 0, nil
	if !isUntried && next.Strategy != v1alpha1.RolloutManual && next.CompletedRevision != next.Revision {
		next.PreviousRevision, next.CompletedRevision = next.CompletedRevision, next.Revision
	}
	if !isUntried {
		completeStages(next)
	}
}

// queueOf are the instances that the rollout moves or has moved, in their order. Those that were created with its revision aren't
// among them: they say nothing about the others. Neither do those that can't get it because of their own workspace.
func queueOf(next *v1alpha1.RolloutStatus, instances []Instance) []Instance {
	queue := slices.DeleteFunc(slices.Clone(instances), func(i Instance) bool {
		wasCreatedWithIt := i.Composition.GraphRevision >= next.Revision && i.Composition.Previous == nil
		return isSkipped(next, i) || wasCreatedWithIt
	})
	at := make(map[types.UID]int64, len(queue))
	for _, i := range queue {
		at[i.UID] = position(next, i.UID)
	}
	slices.SortFunc(queue, func(a, b Instance) int { return cmp.Compare(at[a.UID], at[b.UID]) })
	return queue
}

// reached is how many instances of the queue may be moved.
func reached(next *v1alpha1.RolloutStatus, queue []Instance) int {
	count, _ := slices.BinarySearchFunc(queue, next.Position, func(i Instance, end int64) int { return cmp.Compare(position(next, i.UID), end) })
	return count
}

// nextPosition lets more instances of the queue be moved than now. The last step is open for all others, too.
func nextPosition(next *v1alpha1.RolloutStatus, queue []Instance, steps []step) int64 {
	for _, step := range steps {
		if want := step.of(len(queue)); want > reached(next, queue) && want < len(queue) {
			return position(next, queue[want-1].UID) + 1
		}
	}
	return positions
}

// deadline is when the present step has taken too long.
func deadline(next *v1alpha1.RolloutStatus, timeout time.Duration, since time.Time) time.Time {
	if next.StepStartTime != nil && next.StepStartTime.After(since) {
		since = next.StepStartTime.Time
	}
	return since.Add(timeout)
}

// Deadline is when a step times out, or a soak needs another look; false if time changes nothing.
func Deadline(status *v1alpha1.RolloutStatus, settings *v1alpha1.Rollout, since, now time.Time) (time.Time, bool) {
	if status != nil && status.State == v1alpha1.RolloutWaiting && status.SoakStartTime != nil {
		return nextLookAtSoak(status, settings, since, now), true
	}
	if status == nil || status.StepStartTime == nil || status.State != v1alpha1.RolloutProgressing {
		return time.Time{}, false
	}
	return deadline(status, settingsOf(settings).stepTimeout, since), true
}

func describeComplete(next *v1alpha1.RolloutStatus, instances []Instance) string {
	have, without := 0, ""
	if count := len(next.FailedConsumers); count > 0 {
		without = fmt.Sprintf(". Instances of %s have failed, for example %s", v1alpha1.Count(count, "consumer"), next.FailedConsumers[0].Message)
	}
	for _, i := range instances {
		if i.Composition.GraphRevision == next.Revision {
			have++
		}
	}
	switch {
	case have == len(instances):
		return fmt.Sprintf("all instances have revision %d", next.Revision) + without
	case next.Strategy == v1alpha1.RolloutManual:
		return fmt.Sprintf("instances keep their revision until their users choose another, and %d of %d have revision %d", have, len(instances), next.Revision) + without
	default:
		return fmt.Sprintf("%d of %d instances have revision %d", have, len(instances), next.Revision) + without
	}
}

// count counts the instances by revision, the newest first.
func count(instances []Instance) []v1alpha1.RevisionInstances {
	counts := map[int64]*v1alpha1.RevisionInstances{}
	for _, i := range instances {
		revision := i.Composition.GraphRevision
		of := counts[revision]
		if of == nil {
			of = &v1alpha1.RevisionInstances{Revision: revision}
			counts[revision] = of
		}
		switch {
		case i.AwaitsClaim:
			of.WaitingForClaim++
		case i.Health == Ready:
			of.Ready++
		case i.Health == NotReady:
			of.NotReady++
		default:
			of.Failed++
		}
	}
	var out []v1alpha1.RevisionInstances
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(counts))) {
		out = append(out, *counts[revision])
	}
	return out
}
