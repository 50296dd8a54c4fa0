package kinds

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

// State tells Helm and Flux whether to go on, to wait or to fail. It is the type of the condition that is True.
type State string

const (
	// Ready says that the object works.
	Ready State = v1alpha1.ConditionReady
	// Reconciling says that krop keeps trying, and that the object may get ready as it is.
	Reconciling State = v1alpha1.ConditionReconciling
	// Stalled says that somebody has to make a decision.
	Stalled State = v1alpha1.ConditionStalled
)

// SetState sets the condition Ready, and Reconciling or Stalled while it holds. Other conditions stay. The caller bounds the message.
func SetState(conditions *[]metav1.Condition, generation int64, state State, reason, message string) {
	for _, each := range []State{Ready, Reconciling, Stalled} {
		condition := metav1.Condition{Type: string(each), Status: metav1.ConditionFalse, ObservedGeneration: generation, Reason: reason, Message: message}
		if each == state {
			condition.Status = metav1.ConditionTrue
		}
		if each == state || each == Ready {
			meta.SetStatusCondition(conditions, condition)
		} else {
			meta.RemoveStatusCondition(conditions, condition.Type)
		}
	}
}

// ReadyOf returns the condition Ready. It is empty if there is none.
func ReadyOf(conditions []metav1.Condition) metav1.Condition {
	if ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); ready != nil {
		return *ready
	}
	return metav1.Condition{}
}

// Report stores the status of an object, which is a *T, if that differs. It sets the object's resourceVersion, and records an event if
// Ready has another reason. It fails with a Conflict if the object was written since it was read.
func (o *Objects[T]) Report(ctx context.Context, object metav1.Object) error {
	stored, err := o.Records.Get(ctx, KeyOf(object).Record())
	if apierrors.IsNotFound(err) || err == nil && stored.GetResourceVersion() != object.GetResourceVersion() {
		return apierrors.NewConflict(o.store.Main.DefaultQualifiedResource, object.GetName(), errors.New("it has just been changed"))
	} else if err != nil {
		return err
	}
	next := stored.DeepCopy()
	if err := CopyStatus(next, object); err != nil || equality.Semantic.DeepEqual(stored.Object["status"], next.Object["status"]) {
		return err
	}
	if next, err = o.Records.Record(ctx, stored, next); err != nil {
		return err
	}
	object.SetResourceVersion(next.GetResourceVersion())
	if ready := storedReady(next); ready.Reason != storedReady(stored).Reason {
		isWrong := ready.Status != metav1.ConditionTrue && !slices.Contains(o.progress, ready.Reason)
		o.Event(object, events.Event{Warning: isWrong, Reason: ready.Reason, Message: ready.Message})
	}
	return nil
}

// Event records an event on an object, in its workspace.
func (o *Objects[T]) Event(object metav1.Object, event events.Event) {
	about := &unstructured.Unstructured{}
	about.SetGroupVersionKind(o.store.Kind.GVK())
	about.SetName(object.GetName())
	about.SetUID(object.GetUID())
	o.runtime.Events.Record(events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: KeyOf(object).Cluster}}, about, event)
}

// CopyStatus gives an object the status of a typed one.
func CopyStatus(to *unstructured.Unstructured, from metav1.Object) error {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(from)
	if status, has := content["status"]; has {
		to.Object["status"] = status
	}
	return err
}

func storedReady(object *unstructured.Unstructured) metav1.Condition {
	conditions, _ := engine.StatusConditions(object) // krop has written them
	return ReadyOf(conditions)
}
