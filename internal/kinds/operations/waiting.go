package operations

import (
	"context"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// waiting begins each message that says why a run does not go on.
const waiting = "waiting"

// waitError is errPostponed, with a reason that the run shows.
type waitError struct{ why string }

func (e *waitError) Error() string { return waiting + ": " + e.why }
func (e *waitError) Unwrap() error { return errPostponed }

// explain stores why a run may not go on. Its deadline counts anew afterwards.
func (e *executor) explain(ctx context.Context, run *storedRun, message string) error {
	if message = engine.Truncated(message); run.Status.Message == message || run.Status.State.IsFinished() {
		return nil
	}
	run.Status.Reason, run.Status.Message, run.Status.Deadline = v1alpha1.ReasonRunWaiting, message, nil
	return e.runs.save(ctx, run)
}

// endWait keeps the message of a failed attempt.
func endWait(status *v1alpha1.OperationRunStatus) {
	if status.Reason == v1alpha1.ReasonRunWaiting || status.State == v1alpha1.RunPending {
		status.Reason, status.Message = "", ""
	}
}

// hold gives a reason to a run that gets no worker now.
func (p *pass) hold(run *v1alpha1.OperationRun, message string) {
	if p.working[run.Name] == nil && run.Status.Message != engine.Truncated(message) {
		p.assign(run.Name, explaining, func(e *executor, ctx context.Context, run *storedRun) error { return e.explain(ctx, run, message) })
	}
}

// holdAll is for an Operation that is blocked.
func (p *pass) holdAll() {
	for _, run := range p.known {
		if !run.Status.State.IsFinished() {
			p.hold(run, waiting+": "+p.blocked.Error())
		}
	}
}
