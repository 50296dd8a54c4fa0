package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
)

// ending is an error that ends a run without a retry.
type ending struct {
	state           v1alpha1.RunState
	reason, message string
	// isStillDue says that a skipped instance should have had the run.
	isStillDue bool
}

func (e *ending) Error() string { return e.message }

func skip(message string) error { return &ending{state: v1alpha1.RunSkipped, message: message} }

func skipForNow(message string) *ending {
	return &ending{state: v1alpha1.RunSkipped, message: message, isStillDue: true}
}

func outOfTime(what string) *ending {
	return &ending{state: v1alpha1.RunFailed, reason: v1alpha1.ReasonRunDeadlineExceeded, message: "the run is out of time (spec.activeDeadlineSeconds): " + what}
}

// conclude stores what has come of an attempt.
func (a *attempt) conclude(ctx context.Context, failure error) error {
	if err := ctx.Err(); err != nil || errors.Is(failure, errPostponed) {
		return cmp.Or(err, failure)
	}
	status, end := &a.run.Status, ending{state: v1alpha1.RunFailed}
	if failure != nil {
		end.message = engine.Truncated(a.secrets.Text(withoutAddresses(ctx, failure)))
	}
	final, isFinal := errors.AsType[*ending](failure)
	_, isUnaccepted := errors.AsType[*unacceptedError](failure)
	switch pause := backoff(status.Attempts); {
	case failure == nil:
		end.state = v1alpha1.RunSucceeded
	case isUnaccepted:
		end = *skipForNow(end.message)
	case isFinal && a.run.object == nil:
		status.State, status.Message = final.state, final.message
		return a.backlog.record(ctx, a.run.OperationRun, *final)
	case isFinal:
		end = *final
	case status.Attempts > a.op.backoffLimit(), errors.Is(failure, plane.ErrHostGone), a.run.Spec.DryRun: // somebody waits for a dry run
	case pause >= a.timeLeft():
		end = *outOfTime(end.message)
	default:
		status.Reason, status.Message, status.NextAttemptTime = "", end.message, new(metav1.NewTime(time.Now().Add(pause)))
		return a.runs.save(ctx, a.run)
	}
	if err := a.backlog.record(ctx, a.run.OperationRun, end); err != nil {
		return err
	}
	if err := a.finish(ctx, a.run, end); err != nil {
		return err
	}
	a.restoreTTLs(ctx)
	if a.plan.Instance != nil && !a.run.Spec.DryRun && (end.state != v1alpha1.RunSkipped || isUnaccepted) {
		at := events.Place{Target: v1alpha1.TargetConsumer, Export: a.served.Export, Consumer: logicalcluster.From(a.plan.Instance)}
		a.Events.Record(at, a.plan.Instance, eventForConsumer(a.run.OperationRun))
	}
	return nil
}

// withoutAddresses is the text of an error for a provider. Why one of krop's servers can't be reached goes to the log.
func withoutAddresses(ctx context.Context, failure error) string {
	if _, isHost := errors.AsType[*plane.HostError](failure); isHost || !errors.Is(failure, plane.ErrNotReachable) {
		return functionclient.ForProvider(failure)
	}
	klog.FromContext(ctx).V(1).Info("an operation can't reach a plane", "err", failure)
	before, _, _ := strings.Cut(failure.Error(), plane.ErrNotReachable.Error())
	return before + plane.ErrNotReachable.Error()
}

// finish stores the final state of a run.
func (e *executor) finish(ctx context.Context, run *storedRun, end ending) error {
	status := &run.Status
	status.State, status.Reason, status.Message = end.state, end.reason, engine.Truncated(end.message)
	status.CompletionTime, status.NextAttemptTime, status.Answer = new(metav1.Now()), nil, nil
	meta.SetStatusCondition(&status.Conditions, succeededOf(run.OperationRun))
	if err := e.runs.save(ctx, run); err != nil {
		return err
	}
	observe(run.OperationRun)
	return nil
}

func succeededOf(run *v1alpha1.OperationRun) metav1.Condition {
	condition := metav1.Condition{Type: v1alpha1.ConditionSucceeded, Status: metav1.ConditionFalse, Reason: string(run.Status.State), Message: run.Status.Message}
	if run.Status.State == v1alpha1.RunSucceeded {
		condition.Status = metav1.ConditionTrue
	}
	return condition
}

// eventForConsumer has nothing of the provider's workspace and hosts: only the results that are meant for end users.
func eventForConsumer(run *v1alpha1.OperationRun) events.Event {
	event := events.Event{Warning: true, Reason: v1alpha1.ReasonOperationFailed}
	parts := []string{fmt.Sprintf("the provider's operation %q has failed", run.Spec.Operation)}
	switch run.Status.State {
	case v1alpha1.RunSucceeded:
		event = events.Event{Reason: v1alpha1.ReasonOperationSucceeded}
		parts[0] = fmt.Sprintf("the provider's operation %q has succeeded", run.Spec.Operation)
	case v1alpha1.RunSkipped:
		parts[0] = fmt.Sprintf("the provider's operation %q was skipped: %s", run.Spec.Operation, run.Status.Message)
	}
	for _, result := range run.Status.Results {
		if result.ForConsumer {
			parts = append(parts, result.Message)
		}
	}
	event.Message = strings.Join(parts, "; ")
	return event
}
