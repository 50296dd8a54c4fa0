package rollout

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file follows whether an instance stays ready after a revision has changed its workloads or custom resources. Many
// failures take a while to show, and many operators don't say which spec their status describes.
//
// The passes of an instance keep the record, in its status. So it survives a restart, and time only counts once a pass has seen the
// children at its end. All functions are pure, and change no argument.

const (
	// maxRelapses allows for one: an operator keeps its old status for a moment, and then restarts its Pods.
	maxRelapses = 2
	// keptFor is how long an instance must be ready after its rollout until the record goes. The kubelet forgets crashes as late.
	keptFor = 10 * time.Minute
	// precision is that of stored times, which are rounded down.
	precision = time.Second
)

// StabilityOf returns the record of an instance; nil if it has none.
func StabilityOf(previous *v1alpha1.PreviousRevision) *v1alpha1.Stability {
	if previous == nil {
		return nil
	}
	return previous.Stability
}

// CanBeginStability says whether an instance has no record yet, and its revision would be to blame for a failure.
func CanBeginStability(previous *v1alpha1.PreviousRevision) bool {
	return previous != nil && previous.Ready && previous.Stability == nil
}

// BeginStability adds an empty record, if CanBeginStability.
func BeginStability(previous *v1alpha1.PreviousRevision) *v1alpha1.PreviousRevision {
	if !CanBeginStability(previous) {
		return previous
	}
	return withStability(previous, &v1alpha1.Stability{})
}

func withStability(previous *v1alpha1.PreviousRevision, record *v1alpha1.Stability) *v1alpha1.PreviousRevision {
	next := *previous
	next.Stability = record
	return &next
}

// StabilityObservation is what a pass has found.
type StabilityObservation struct {
	// Ready is the instance's readiness.
	Ready bool
	// RollingOut is the id of a resource whose workload has not finished its own rollout.
	RollingOut string
	// Refused is the id of a resource whose operator refuses its spec.
	Refused string
	// WasScaledToZero is what IsScaledToZero says of the pass before.
	WasScaledToZero bool
	Time            time.Time
}

// ObserveStability adds an observation to the record. The composition has the rows of the same pass.
func ObserveStability(composition v1alpha1.Composition, seen StabilityObservation) *v1alpha1.PreviousRevision {
	before := StabilityOf(composition.Previous)
	if before == nil {
		return composition.Previous
	}
	next := *before
	next.RollingOut, next.Refused = seen.RollingOut, ""
	if refusals(composition) > composition.Previous.Refusals {
		next.Refused = seen.Refused
	}
	works := seen.Ready && seen.RollingOut == ""
	next.Ready = works && next.Refused == ""
	if next.Ready != before.Ready {
		next.LastTransitionTime, next.ReadySeconds = &metav1.Time{Time: seen.Time.Truncate(precision)}, 0
	}
	// An outage of a plane or a function starts the time again, but says nothing about the revision. Neither does a refusal that ends,
	// or the start of a first Pod.
	isExcused := HasOutage(composition) || seen.WasScaledToZero
	if before.Ready && !works && !isExcused {
		next.Relapses = min(next.Relapses+1, maxRelapses)
	}
	return withStability(composition.Previous, &next)
}

// HasOutage says whether a plane or a function does not answer for an instance.
func HasOutage(composition v1alpha1.Composition) bool {
	isOutage := func(reason string) bool {
		return reason == v1alpha1.ReasonPlaneUnavailable || reason == v1alpha1.ReasonFunctionUnavailable
	}
	return slices.ContainsFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool { return isOutage(row.Reason) }) ||
		slices.ContainsFunc(composition.References, func(row v1alpha1.ComposedReference) bool { return isOutage(row.Reason) })
}

// IsScaledToZero says whether a workload among an instance's rows has no Pods, so that nothing shows whether its template works.
func IsScaledToZero(rows []v1alpha1.ComposedResource) bool {
	return slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.Reason == v1alpha1.ReasonScaledToZero })
}

// IsFlapping says whether an instance has relapsed too often. The record may be nil.
func IsFlapping(record *v1alpha1.Stability) bool {
	return record != nil && record.Relapses >= maxRelapses
}

// IsStabilityAwaited says whether the present step of a rollout waits until an instance has stayed ready.
func IsStabilityAwaited(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition) bool {
	record := StabilityOf(composition.Previous)
	return record != nil && composition.GraphRevision >= rollout.Revision && record.ReadySeconds < rollout.MinReadySeconds
}

// StabilityDue is when a pass can confirm that an instance has stayed ready; false if it is not ready, or nothing waits for that.
func StabilityDue(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition) (time.Time, bool) {
	since, isReady := readySince(StabilityOf(composition.Previous))
	return since.Add(time.Duration(rollout.MinReadySeconds)*time.Second + precision), isReady && IsStabilityAwaited(rollout, composition)
}

func readySince(record *v1alpha1.Stability) (time.Time, bool) {
	if record == nil || !record.Ready || record.LastTransitionTime == nil {
		return time.Time{}, false
	}
	return record.LastTransitionTime.Time, true
}

// AdvanceStability adds the time that has passed, at the beginning of a pass. ObserveStability takes that back if the instance is no longer ready.
func AdvanceStability(rollout *v1alpha1.RolloutStatus, composition v1alpha1.Composition, now time.Time) *v1alpha1.PreviousRevision {
	composition.Previous = duringSoak(rollout, composition, now)
	previous := composition.Previous
	if due, ok := StabilityDue(rollout, composition); ok && !now.Before(due) {
		confirmed := *previous.Stability
		confirmed.ReadySeconds = rollout.MinReadySeconds
		return withStability(previous, &confirmed)
	}
	isRolledOut := rollout.State == v1alpha1.RolloutComplete || composition.GraphRevision <= rollout.CompletedRevision
	awaitsPods := composition.GraphRevision > rollout.CompletedRevision && IsScaledToZero(composition.Resources)
	since, isReady := readySince(StabilityOf(previous))
	hasLongBeenReady := isReady && now.Sub(since) >= keptFor
	if hasLongBeenReady && isRolledOut && !awaitsPods {
		return withStability(previous, nil)
	}
	return previous
}
