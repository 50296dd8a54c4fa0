package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// This file says whether a step has failed, and what it waits for.

// failureIn returns the first of these instances that was ready, and is not any more, or can't get the revision; nil if there is none. One
// that only waits for the end of an outage comes last, and doesn't count while the rollout is paused.
func failureIn(next *v1alpha1.RolloutStatus, reached []Instance, in Situation) (failed *v1alpha1.FailedConsumer, isTemporary bool) {
	timeout := settingsOf(in.Settings).stepTimeout
	stepEnds := deadline(next, timeout, in.Since)
	var lastMove time.Time // counts for the instances that the rollout has not moved
	for _, i := range reached {
		if at := movedAt(next, i); at.After(lastMove) {
			lastMove = at
		}
	}
	for _, i := range reached {
		isLate := !in.Now.Before(stepEnds) && !in.Now.Before(cmp.Or(relapsedAt(next, i), movedAt(next, i), lastMove).Add(timeout))
		switch problem := problemOf(next, i, timeout, isLate); {
		case problem == "":
		case !isInOutage(next, i):
			return &v1alpha1.FailedConsumer{Workspace: i.Consumer.String(), Message: problem}, false
		case failed == nil && next.State != v1alpha1.RolloutPaused:
			failed = &v1alpha1.FailedConsumer{Workspace: i.Consumer.String(), Message: problem}
		}
	}
	return failed, failed != nil
}

// movedAt is when the rollout has moved an instance; zero if it hasn't. In a step with thousands, that may be after the step's timeout.
func movedAt(next *v1alpha1.RolloutStatus, i Instance) time.Time {
	if before := i.Composition.Previous; before != nil && before.Until != nil && i.Composition.GraphRevision >= next.Revision {
		return before.Until.Time
	}
	return time.Time{}
}

// relapsedAt is when an instance has stopped being ready with the rollout's revision; zero if it hasn't. Its timeout begins again then,
// so that the time for which it had to stay ready doesn't count. One that keeps relapsing gets no more time.
func relapsedAt(next *v1alpha1.RolloutStatus, i Instance) time.Time {
	record := stabilityOf(next, i)
	if record == nil || record.LastTransitionTime == nil || IsFlapping(record) {
		return time.Time{}
	}
	return record.LastTransitionTime.Time
}

// stabilityOf is nil unless the rollout's revision has changed a workload or a custom resource of the instance.
func stabilityOf(next *v1alpha1.RolloutStatus, i Instance) *v1alpha1.Stability {
	if !mustBeReady(next, i) {
		return nil
	}
	return i.Composition.Previous.Stability
}

// isInOutage says whether a step only waits for an instance because a function or a plane doesn't answer.
func isInOutage(next *v1alpha1.RolloutStatus, i Instance) bool {
	if isHeldBack(next, i) {
		return i.Composition.Rejected.Temporary
	}
	return isBroken(next, i) && i.Health != Unhealthy && HasOutage(i.Composition)
}

func hasOutage(next *v1alpha1.RolloutStatus, instances []Instance) bool {
	queue := queueOf(next, instances)
	return slices.ContainsFunc(queue[:reached(next, queue)], func(i Instance) bool { return isInOutage(next, i) })
}

func problemOf(next *v1alpha1.RolloutStatus, i Instance, timeout time.Duration, isLate bool) string {
	switch {
	case isHeldBack(next, i) && (isLate || !i.Composition.Rejected.Temporary):
		return fmt.Sprintf("%s can't get revision %d: %s", i.Name, next.Revision, i.Composition.Rejected.Message)
	case (next.MinReadySeconds > 0 || next.SoakStartTime != nil) && IsFlapping(stabilityOf(next, i)):
		return fmt.Sprintf("%s does not stay ready with revision %d: %s", i.Name, next.Revision, reasonOf(i))
	case !isBroken(next, i):
		return ""
	case i.Health == Unhealthy:
		return fmt.Sprintf("%s was ready, and has failed with revision %d: %s", i.Name, next.Revision, i.Reason)
	case isLate && i.Health == Ready && stabilityOf(next, i).Refused != "": // a ready instance is only broken by its record
		return fmt.Sprintf("%s is ready, but revision %d has not taken effect after %s: %s", i.Name, next.Revision, timeout, reasonOf(i))
	case isLate:
		return fmt.Sprintf("%s was ready, and is not ready %s after it got revision %d: %s", i.Name, timeout, next.Revision, reasonOf(i))
	default:
		return ""
	}
}

// goesOnWithout says whether the rollout may go on without a consumer: as far as the settings allow that, and if there is another one
// who shows whether the revision works.
func goesOnWithout(next *v1alpha1.RolloutStatus, workspace string, queue []Instance, spec *v1alpha1.Rollout) bool {
	return len(next.FailedConsumers) < settingsOf(spec).maxFailedConsumers &&
		slices.ContainsFunc(queue, func(i Instance) bool { return i.Consumer.String() != workspace })
}

// waitingFor says what the present step waits for; empty if all of its instances are as they were before.
func waitingFor(next *v1alpha1.RolloutStatus, reached []Instance) string {
	var unfinished []Instance
	for _, i := range reached {
		isRetried := isHeldBack(next, i) && i.Composition.Rejected.Temporary
		if isBroken(next, i) || isRetried || i.Composition.GraphRevision < next.Revision && !isRejected(next, i) {
			unfinished = append(unfinished, i)
		}
	}
	if len(unfinished) == 0 {
		return ""
	}
	example := unfinished[0].Name
	if isBroken(next, unfinished[0]) {
		example += ": " + reasonOf(unfinished[0])
	} else if isRejected(next, unfinished[0]) {
		example += ": " + unfinished[0].Composition.Rejected.Message
	}
	return fmt.Sprintf("waiting for %d of %d instances in this step, for example %s", len(unfinished), len(reached), example)
}

// waitingToStayReady says which instances have not been ready for long enough; empty if all have.
func waitingToStayReady(next *v1alpha1.RolloutStatus, reached []Instance) string {
	var names []string
	for _, i := range reached {
		if IsStabilityAwaited(next, i.Composition) {
			names = append(names, i.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("waiting for %d of %d instances in this step to stay ready for %ds, for example %s", len(names), len(reached), next.MinReadySeconds, names[0])
}

func isStatefulSet(composition v1alpha1.Composition, id string) bool {
	return slices.ContainsFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool {
		return row.ID == id && row.Kind == workloads.StatefulSet.Kind
	})
}

// reasonOf says what is wrong with an instance that is broken or keeps relapsing.
func reasonOf(i Instance) string {
	switch record := StabilityOf(i.Composition.Previous); {
	case i.Health != Ready, record == nil:
		return i.Reason
	case record.Refused != "":
		return describeRefusal(i, record.Refused)
	case record.RollingOut != "" && isStatefulSet(i.Composition, record.RollingOut):
		return fmt.Sprintf("resource %q has not finished its own rollout, or the growth of its volumes", record.RollingOut)
	case record.RollingOut != "":
		return fmt.Sprintf("resource %q has not finished its own rollout", record.RollingOut)
	case record.Ready:
		return "it has stopped being ready twice"
	default:
		return "its children are being updated"
	}
}

func describeRefusal(i Instance, id string) string {
	text := fmt.Sprintf("the operator of resource %q refuses the new spec", id)
	for _, row := range i.Composition.Resources {
		if row.ID == id && row.Reason == v1alpha1.ReasonRunFailed {
			return row.Message
		}
		if row.ID == id && row.Reason == v1alpha1.ReasonNotSynced && row.Message != "" {
			return text + ": " + row.Message
		}
	}
	return text
}

// mustBeReady says whether an instance has the rollout's revision, and was ready before.
func mustBeReady(next *v1alpha1.RolloutStatus, i Instance) bool {
	before := i.Composition.Previous
	return i.Composition.GraphRevision >= next.Revision && before != nil && before.Ready
}

// isBroken says whether an instance was ready before it got the rollout's revision, and is not any more.
func isBroken(next *v1alpha1.RolloutStatus, i Instance) bool {
	if record := stabilityOf(next, i); record != nil && !record.Ready {
		return true
	}
	return mustBeReady(next, i) && i.Health != Ready
}

// isHeldBack says whether an instance can't get the rollout's revision, and may be sound otherwise. An outage also fails the revision
// that the instance has, so that its health says nothing until the outage is over.
func isHeldBack(next *v1alpha1.RolloutStatus, i Instance) bool {
	if !isRejected(next, i) {
		return false
	}
	isOutage := i.Health == Failing && i.Composition.Rejected.Temporary
	isReady := i.Health == Ready && !lacksChildren(i.Composition)
	return wasReady(next, i.Composition, isReady) || isOutage || WaitsForFunction(i.Composition)
}

func isRejected(next *v1alpha1.RolloutStatus, i Instance) bool {
	rejected := i.Composition.Rejected
	return i.Composition.GraphRevision < next.Revision && rejected != nil && rejected.Revision == next.Revision
}
