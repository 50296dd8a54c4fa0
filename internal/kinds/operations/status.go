package operations

import (
	"cmp"
	"context"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

// report stores the status if it has changed.
func (p *pass) report(ctx context.Context) error {
	p.status.ObservedGeneration = p.current.Generation
	p.summarizeRuns()
	state, reason, message := p.state()
	kinds.SetState(&p.status.Conditions, p.current.Generation, state, reason, engine.Truncated(message))
	p.setTrouble(v1alpha1.ConditionThrottled, p.throttling())
	p.setTrouble(v1alpha1.ConditionFailing, cmp.Or(p.failedInstance(ctx), p.failing()))
	p.setTrouble(v1alpha1.ConditionOverdue, cmp.Or(p.overdue(), p.skippedInstance()))
	if p.count(p.status); equality.Semantic.DeepEqual(p.status, p.current.Status) {
		return nil
	}
	next := *p.current
	next.Status = p.status
	if err := p.operations.Report(ctx, &next); err != nil {
		return err
	}
	p.tellOfTrouble()
	p.current = &next
	return nil
}

func (p *pass) set(condition metav1.Condition) {
	condition.ObservedGeneration, condition.Message = p.current.Generation, engine.Truncated(condition.Message)
	meta.SetStatusCondition(&p.status.Conditions, condition)
}

func (p *pass) summarizeRuns() {
	status := &p.status
	status.Active, status.LastRun = 0, nil
	var finished *v1alpha1.OperationRun
	for _, run := range p.byAge() {
		state := run.Status.State
		if !state.IsFinished() {
			status.Active++
		}
		if run.Spec.DryRun {
			continue
		}
		if w := p.working[run.Name]; state == v1alpha1.RunPending && w != nil && w.task == executing {
			state = v1alpha1.RunRunning
		}
		status.LastRun = &v1alpha1.LastRun{Name: run.Name, State: state}
		if (state == v1alpha1.RunSucceeded || state == v1alpha1.RunFailed) && (finished == nil || byEnd(run, finished) > 0) {
			finished = run
		}
		if state == v1alpha1.RunSucceeded && !run.Status.CompletionTime.Before(status.LastSuccessfulTime) { // a later one may be deleted
			status.LastSuccessfulTime = new(run.Status.CompletionTime.Rfc3339Copy())
		}
	}
	if finished != nil {
		p.set(succeededOf(finished))
	}
}

// state is never Stalled: krop keeps trying, and a blueprint, a Function or a right may arrive a moment later.
func (p *pass) state() (_ kinds.State, reason, message string) {
	switch {
	case p.blocked != nil:
		return kinds.Reconciling, v1alpha1.ReasonCannotRun, p.blocked.Error()
	case p.problem != nil:
		return kinds.Reconciling, v1alpha1.ReasonCannotRun, p.problem.Error()
	case p.unready != "":
		return kinds.Reconciling, v1alpha1.ReasonFunctionUnavailable, p.unready
	case p.unusable != "":
		return kinds.Reconciling, v1alpha1.ReasonHostNotReady, p.unusable
	case p.lost != "":
		return kinds.Reconciling, v1alpha1.ReasonNoAccess, p.lost
	case p.status.Trigger != p.op.trigger():
		return kinds.Reconciling, v1alpha1.ReasonPending, "krop reads the values from which changes count"
	case p.op.Spec.Suspend:
		return kinds.Ready, v1alpha1.ReasonSuspended, "only requests start runs"
	case p.status.TriggerRemoved:
		return kinds.Ready, v1alpha1.ReasonActive, "its trigger was removed, so only requests start runs"
	default:
		return kinds.Ready, v1alpha1.ReasonActive, "triggers start runs"
	}
}

// logTrouble names the Operation for an administrator, whom the metrics tell no name.
func (p *pass) logTrouble(reason string) {
	klog.FromContext(p.running).Info("operation needs attention", "reason", reason)
}

// warn also records an event on the Operation.
func (p *pass) warn(reason, message string) {
	p.logTrouble(reason)
	p.operations.Event(p.current, events.Event{Warning: true, Reason: reason, Message: message})
}
