package operations

import (
	"context"
	"fmt"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// trigger creates the runs that are due. A trigger is recorded after its run exists. If that fails, the next pass meets the run by its name.
func (p *pass) trigger(ctx context.Context) error {
	p.status.NextScheduleTime = nil
	if p.op.followsChanges() {
		p.status.Handled = nil
		return p.triggerByChanges(ctx)
	}
	p.stopFeed()
	if p.op.Schedule != nil {
		return p.triggerBySchedule(ctx)
	}
	p.status.TriggerRemoved = p.status.TriggerRemoved || p.status.Trigger != "" // an older krop may have admitted the edit
	p.status.Trigger, p.status.Handled = "", nil
	if p.op.Spec.Suspend || p.status.TriggerRemoved || p.status.LastScheduleTime != nil {
		return nil
	}
	err := p.create(ctx, newRun(p.op.Operation, p.op.RunName(v1alpha1.TriggerOnce), v1alpha1.TriggerOnce, p.now))
	if err == nil {
		p.status.LastScheduleTime = new(metav1.NewTime(p.now).Rfc3339Copy())
	}
	return err
}

func (p *pass) triggerBySchedule(ctx context.Context) error {
	schedule, status := p.op.Schedule, &p.status
	if trigger := p.op.trigger(); status.Trigger != trigger { // times from before a schedule was set are not missed
		status.Trigger, status.Handled = trigger, operationspec.Until(p.now)
		if p.op.Generation == 1 && p.op.CreationTimestamp.Time.Before(p.now) {
			status.Handled = operationspec.Until(p.op.CreationTimestamp.Time)
		}
	}
	if p.op.Spec.Suspend {
		return nil
	}
	if next := schedule.Next(p.now); !next.IsZero() {
		status.NextScheduleTime = new(metav1.NewTime(next))
		p.lookAgain(next)
	}
	at, isDue := schedule.Due(status.Handled, p.now)
	switch deadline := p.op.Spec.StartingDeadlineSeconds; {
	case !isDue:
		return nil
	case deadline != nil && p.now.Sub(at) > time.Duration(*deadline)*time.Second:
		p.missed = fmt.Sprintf("the run for %s could not start within %d seconds", at.Format(time.RFC3339), *deadline)
		p.warn(v1alpha1.ReasonMissedSchedule, p.missed)
	case p.mustWait("", p.summaries()[""]):
		return nil
	default:
		name := p.op.RunName(v1alpha1.TriggerSchedule, strconv.FormatInt(at.Unix(), 10))
		if err := p.create(ctx, newRun(p.op.Operation, name, v1alpha1.TriggerSchedule, at)); err != nil {
			return err
		}
		status.LastScheduleTime = new(metav1.NewTime(at))
	}
	status.Handled = schedule.Handle(status.Handled, at)
	return nil
}

// summary is about the runs for one object, without dry runs.
type summary struct {
	unfinished int
	// lastChange is the run of the highest change; nil if there is none.
	lastChange *v1alpha1.OperationRun
}

func (w *workers) summaries() map[types.UID]summary {
	all := map[types.UID]summary{}
	for _, run := range w.known {
		of := all[subjectOf(run)]
		if !run.Spec.DryRun && !run.Status.State.IsFinished() {
			of.unfinished++
		}
		if run.Spec.Change > 0 && (of.lastChange == nil || run.Spec.Change > of.lastChange.Spec.Change) {
			of.lastChange = run
		}
		all[subjectOf(run)] = of
	}
	return all
}

// mustWait says whether a trigger has to wait for earlier runs. It gets no run until then, so that triggers don't pile up.
func (p *pass) mustWait(subject types.UID, earlier summary) bool {
	return earlier.unfinished >= p.Limits.Of(budget.UnfinishedRuns) || p.op.concurrency() == v1alpha1.ConcurrencyForbid && p.queue.holdsBack(subject)
}
