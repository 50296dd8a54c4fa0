package compose

import (
	"errors"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing/rejection"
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
	case s.health.Summary == v1alpha1.SummaryActive:
		return engine.Condition{}
	case s.health.Summary == v1alpha1.SummaryError && (s.stalled || s.evaluated && s.plan == nil && had.Type == v1alpha1.ConditionStalled):
		return repeat(first, v1alpha1.ConditionStalled) // Prune has tried no child, and keeps what Apply has found
	default:
		return repeat(first, v1alpha1.ConditionReconciling)
	}
}

// isStalled says whether something has failed that trying again doesn't repair, and that the instance doesn't wait for.
func (r *report) isStalled(plan *engine.Plan, rows []v1alpha1.ComposedResource) bool {
	if slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.State == v1alpha1.StateUnhealthy }) {
		return true
	}
	failures := r.failedForGood(plan)
	if plan.PipelineError != nil {
		failures = append(failures, rejection.Finding{Err: plan.PipelineError})
	}
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.Err != nil && !r.inventory.isBlocked(node) {
			failures = append(failures, rejection.Finding{Node: node, Err: node.Err})
		}
	}
	if len(r.inventory.unsettled) == 0 { // or else what they read may change
		for _, failure := range rejection.ExpressionErrors(plan.StatusError) {
			failures = append(failures, rejection.Finding{Err: failure})
		}
	}
	return slices.ContainsFunc(failures, func(f rejection.Finding) bool { return isLasting(r.scope.request, f) && !r.scope.awaitsOthers(plan, f) })
}

// isLasting is false for outages, and for what often follows a moment later: rights, quotas, namespaces and kinds.
func isLasting(request Request, f rejection.Finding) bool {
	if exists := (*rejection.ExistsError)(nil); errors.As(f.Err, &exists) {
		return !isTerminating(exists.Object)
	}
	code := rejection.Classify(request.subject(), f).Code
	return code == http.StatusUnprocessableEntity || code == http.StatusBadRequest
}

// WouldChangeChildren says of a result of Preflight whether Apply and Prune would create, update or delete a child.
func (r *Result) WouldChangeChildren() bool {
	if r.Plan == nil {
		return false
	}
	planned := 0
	for i := range r.Plan.Nodes {
		for _, child := range r.Plan.Nodes[i].Children {
			switch live := r.Seen[child.Key]; {
			case live == nil && child.Run.CleanedUp:
			case live != nil && hashOf(live) == hashOf(child.Object):
				planned++
			default:
				return true
			}
		}
	}
	return planned != len(r.Seen)
}
