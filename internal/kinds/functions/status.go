package functions

import (
	"context"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

// readyOf is the condition Ready after a probe. problem is nil if that has succeeded.
func readyOf(f *v1alpha1.Function, problem *function.Problem) metav1.Condition {
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, ObservedGeneration: f.Generation}
	if problem == nil {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionTrue, v1alpha1.ReasonConnected, "the function answers"
	} else {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionFalse, problem.Reason, engine.Truncated(problem.Message)
	}
	return ready
}

func statusOf(f *v1alpha1.Function, ready metav1.Condition) v1alpha1.FunctionStatus {
	status := *f.Status.DeepCopy()
	status.ObservedGeneration = f.Generation
	meta.SetStatusCondition(&status.Conditions, ready)
	return status
}

func setStatus(object *unstructured.Unstructured, status v1alpha1.FunctionStatus) (err error) {
	object.Object["status"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&status)
	return err
}

// report logs and stores the result of a probe. If storing fails, the next probe tries again.
func (f *follower) report(ctx context.Context, probed *v1alpha1.Function, problem *function.Problem) {
	ready := readyOf(probed, problem)
	if ready.Message != f.logged && problem != nil {
		klog.FromContext(ctx).Info("function is not ready", "reason", ready.Reason+": "+ready.Message, "err", problem.Cause)
	}
	f.logged = ready.Message
	status := statusOf(probed, ready)
	status.ProviderLostAt = f.provider.LostAt
	if equality.Semantic.DeepEqual(status, probed.Status) {
		return
	}
	stored, current, err := f.get(ctx, f.key)
	if err != nil || current.UID != probed.UID || current.Generation != probed.Generation {
		return
	}
	next := stored.DeepCopy()
	if err = setStatus(next, status); err == nil {
		stored, err = f.records.Record(ctx, stored, next)
	}
	if before := meta.FindStatusCondition(probed.Status.Conditions, ready.Type); err == nil && (before == nil || before.Reason != ready.Reason) {
		at := events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: f.key.Cluster}}
		f.Events.Record(at, stored, events.Event{Warning: problem != nil, Reason: ready.Reason, Message: ready.Message})
	}
}
