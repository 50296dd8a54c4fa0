package operations

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// trouble is what a condition says that an Operation only has while it is true. The zero value is none.
type trouble struct{ reason, message string }

func (p *pass) setTrouble(condition string, is trouble) {
	if is.reason == "" {
		meta.RemoveStatusCondition(&p.status.Conditions, condition)
	} else {
		p.set(metav1.Condition{Type: condition, Status: metav1.ConditionTrue, Reason: is.reason, Message: is.message})
	}
}

// tellOfTrouble records an event when trouble begins. Each failed run and each missed time has an event of its own.
func (p *pass) tellOfTrouble() {
	for _, now := range p.status.Conditions {
		switch before := meta.FindStatusCondition(p.current.Status.Conditions, now.Type); {
		case before != nil && before.Reason == now.Reason:
		case now.Reason == v1alpha1.ReasonTriggersItself, now.Reason == v1alpha1.ReasonRunOverdue, now.Reason == v1alpha1.ReasonInstanceSkipped:
			p.warn(now.Reason, now.Message)
		case now.Type == v1alpha1.ConditionReady && now.Status != metav1.ConditionTrue && now.Reason != v1alpha1.ReasonPending:
			p.logTrouble(now.Reason)
		}
	}
}

func (p *pass) throttling() trouble {
	if p.throttled == nil {
		return trouble{}
	}
	return trouble{v1alpha1.ReasonTriggersItself, fmt.Sprintf(
		"runs for %s keep changing the value that starts them, and wait longer each time: narrow spec.onChange", describe(*p.throttled))}
}

func (p *pass) failedInstance(ctx context.Context) trouble {
	failed := p.backlog.where(backlogEntry.hasFailed)
	if len(failed) == 0 {
		return trouble{}
	}
	first := slices.MinFunc(failed, byInstance)
	message := fmt.Sprintf("failed for %s: run %s", describeFirst(first.Instance, len(failed)), first.Failure.Name)
	if run, err := p.runs.records.GetCached(ctx, v1alpha1.InstanceKey{Cluster: p.op.provider, Name: first.Failure.Name}); err == nil {
		why, _, _ := unstructured.NestedString(run.Object, "status", "message")
		message += ": " + why
	}
	return trouble{v1alpha1.ReasonOperationFailed, message}
}

func (p *pass) skippedInstance() trouble {
	skipped := p.backlog.where(backlogEntry.wasSkipped)
	if len(skipped) == 0 || p.isEnding() {
		return trouble{}
	}
	first := slices.MinFunc(skipped, byInstance)
	return trouble{v1alpha1.ReasonInstanceSkipped, fmt.Sprintf("skipped %s: %s", describeFirst(first.Instance, len(skipped)), first.Skipped)}
}

func byInstance(a, b backlogEntry) int { return cmp.Compare(a.Instance.UID, b.Instance.UID) }

func describeFirst(instance v1alpha1.RunObject, of int) string {
	if of == 1 {
		return describe(instance)
	}
	return describe(instance) + " and " + v1alpha1.Count(of-1, "other instance")
}

// failing is about the last failure that no later run has made up for. A success for one object hides no failure for another.
func (p *pass) failing() trouble {
	finished := slices.DeleteFunc(slices.Collect(maps.Values(p.known)), func(run *v1alpha1.OperationRun) bool {
		return !run.Status.State.IsFinished() || run.Spec.DryRun || run.DeletionTimestamp != nil
	})
	slices.SortFunc(finished, byEnd)
	succeeded := sets.New[types.UID]()
	for _, run := range slices.Backward(finished) {
		switch state, subject := run.Status.State, subjectOf(run); {
		case state == v1alpha1.RunSucceeded:
			succeeded.Insert(subject)
		case succeeded.HasAny(subject, ""), p.hasLostSubject(run):
		case state == v1alpha1.RunFailed && (run.Spec.Instance != nil || run.Status.Instances != nil): // the backlog has it
		case isFailure(run):
			return trouble{v1alpha1.ReasonOperationFailed, describeRun(run) + ": " + run.Status.Message}
		}
	}
	return trouble{}
}

// isFailure also holds for a scheduled run that was replaced: otherwise nobody would notice that none ever finishes.
func isFailure(run *v1alpha1.OperationRun) bool {
	isReplaced := run.Status.State == v1alpha1.RunCancelled && run.Spec.Trigger == v1alpha1.TriggerSchedule
	return !run.Spec.DryRun && (run.Status.State == v1alpha1.RunFailed || isReplaced)
}

// hasLostSubject says whether the object whose change has started a run is gone since.
func (p *pass) hasLostSubject(run *v1alpha1.OperationRun) bool {
	return run.Spec.Change > 0 && !run.Spec.WatchedDeleted && p.isSwept && p.tracked[subjectOf(run)] == nil
}

func (p *pass) isEnding() bool {
	return p.current.DeletionTimestamp != nil || p.status.ProviderLostAt != nil
}

// overdue is about the oldest run that should have finished, or else about one that should have started.
func (p *pass) overdue() trouble {
	if p.isEnding() {
		return trouble{}
	}
	for _, run := range p.unfinished() {
		if late := p.lateness(run); late != "" {
			return trouble{v1alpha1.ReasonRunOverdue, describeRun(run) + " " + late + p.queue.describeRest(run.Name)}
		}
	}
	if p.op.Schedule == nil || p.op.Spec.Suspend {
		return trouble{}
	}
	at, isDue := p.op.Schedule.Due(p.status.Handled, p.now)
	// A short run can end before any status has counted it as active.
	hasRun := p.status.Active > 0 || !p.status.LastScheduleTime.Equal(p.current.Status.LastScheduleTime)
	switch before := meta.FindStatusCondition(p.current.Status.Conditions, v1alpha1.ConditionOverdue); {
	case isDue && p.status.Trigger == p.op.trigger():
		return trouble{v1alpha1.ReasonRunOverdue, fmt.Sprintf("the run for %s has not started", at.Format(time.RFC3339))}
	case p.missed != "":
		return trouble{v1alpha1.ReasonMissedSchedule, p.missed}
	case before != nil && before.Reason == v1alpha1.ReasonMissedSchedule && !hasRun:
		return trouble{before.Reason, before.Message}
	default:
		return trouble{}
	}
}

// lateness is empty for an unfinished run that is on time.
func (p *pass) lateness(run *v1alpha1.OperationRun) string {
	if run.Spec.Trigger == v1alpha1.TriggerSchedule && p.op.Schedule != nil {
		if next := p.op.Schedule.Next(run.Spec.Time.Time); !next.IsZero() && !next.After(p.now) {
			return "has not finished by the next scheduled time"
		}
	}
	if !run.Spec.DryRun && time.Since(run.CreationTimestamp.Time) > p.op.deadline() {
		return fmt.Sprintf("has not finished within %v", p.op.deadline())
	}
	return ""
}

func describeRun(run *v1alpha1.OperationRun) string {
	if subject := cmp.Or(run.Spec.Instance, run.Spec.Watched); subject != nil {
		return "run " + run.Name + " for " + describe(*subject)
	}
	return "run " + run.Name
}
