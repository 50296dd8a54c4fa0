package functions

import (
	"cmp"
	"context"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// setStatus takes the result of a probe. problem is nil if that has succeeded.
func setStatus(f *v1alpha1.Function, problem *functionclient.Problem) {
	state, reason, message := kinds.Ready, v1alpha1.ReasonConnected, "the function answers"
	if problem != nil {
		state, reason, message = kinds.Reconciling, problem.Reason, engine.Truncated(problem.Message)
	}
	f.Status.ObservedGeneration = f.Generation
	kinds.SetState(&f.Status.Conditions, f.Generation, state, reason, message)
}

// report logs and stores the result of a probe, and asks for a backoff if that has failed.
func (f *reconciler) report(ctx context.Context, probed *v1alpha1.Function, failure error) error {
	problem := functionclient.ProblemOf(failure)
	setStatus(probed, problem)
	ready := kinds.ReadyOf(probed.Status.Conditions)
	if ready.Message != f.logged && problem != nil {
		klog.FromContext(ctx).Info("function is not ready", "reason", ready.Reason+": "+ready.Message, "err", problem.Cause)
	}
	f.logged = ready.Message
	return cmp.Or(f.objects.Report(ctx, probed), waitingAfter(failure))
}

// waitingAfter tells the loop that a function's failure is not krop's.
func waitingAfter(failure error) error {
	if failure != nil {
		return kinds.ErrWaiting
	}
	return nil
}
