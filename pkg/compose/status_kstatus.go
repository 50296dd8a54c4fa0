package compose

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// An instance that isn't as its spec says has one more condition for Helm and Flux: Reconciling lets them wait, and Stalled lets them
// fail. It repeats reason and message of Ready or Progressing, which tells it from an author's condition of the same type.

// storedKstatus returns the condition of this kind that krop has set; its type is empty if there is none.
func storedKstatus(known []metav1.Condition) metav1.Condition {
	for _, c := range known {
		isRepeated := func(of metav1.Condition) bool {
			return (of.Type == v1alpha1.ConditionReady || of.Type == v1alpha1.ConditionProgressing) && of.Reason == c.Reason && of.Message == c.Message
		}
		if (c.Type == v1alpha1.ConditionReconciling || c.Type == v1alpha1.ConditionStalled) && c.Status == metav1.ConditionTrue && slices.ContainsFunc(known, isRepeated) {
			return c
		}
	}
	return metav1.Condition{}
}

// kstatus returns the condition that goes with the status; its type is empty if there is none. had is the stored one.
func (s status) kstatus(instance *unstructured.Unstructured, had metav1.Condition) engine.Condition {
	repeat := func(of engine.Condition, as string) engine.Condition {
		return engine.Condition{Type: as, Status: string(metav1.ConditionTrue), Reason: of.Reason, Message: of.Message}
	}
	if s.health.Summary == v1alpha1.SummaryDeleting || len(s.health.Conditions) == 0 {
		return engine.Condition{}
	}
	first, planned := s.health.Conditions[0], s.composition.ObservedGeneration
	isLeft := first.Type != v1alpha1.ConditionReady // paused or orphaned
	isBehind := s.health.Unapplied || planned != 0 && planned != instance.GetGeneration()
	switch {
	case isLeft && (isBehind || had.Type == v1alpha1.ConditionReconciling):
		return repeat(first, v1alpha1.ConditionReconciling)
	case isLeft:
		return repeat(engine.Condition{Reason: had.Reason, Message: had.Message}, had.Type)
	case first.Reason == v1alpha1.ReasonRecreated: // no wait brings the data back
		return repeat(first, v1alpha1.ConditionStalled)
	case first.Status == string(metav1.ConditionTrue):
		return engine.Condition{}
	case s.health.Summary == v1alpha1.SummaryError && (s.stalled || s.evaluated && s.plan == nil && had.Type == v1alpha1.ConditionStalled):
		return repeat(first, v1alpha1.ConditionStalled) // Prune has tried no child, and keeps what Apply has found
	default:
		return repeat(first, v1alpha1.ConditionReconciling)
	}
}
