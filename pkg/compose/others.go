package compose

import (
	"errors"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/admission/reservation"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// With v1alpha1.AnnotationWaitForOthers, a write is accepted although the state of other objects keeps some children from being written.
// These children are Pending, and the controller tries them again like any that has failed. So they get no right to anybody's object.

// dependsOnOthers says whether a finding may end by a change of another object, with instance and blueprint as they are.
func dependsOnOthers(plan *engine.Plan, f rejection.Finding) bool {
	var expression *engine.ExpressionError
	var exists *rejection.ExistsError
	var over *budget.Over
	var answer apierrors.APIStatus
	switch _, denied := plane.DeniedBy(f.Err); {
	case errors.As(f.Err, &over):
		return false
	case errors.As(f.Err, &expression):
		return plan.FailsByReference(expression)
	case f.Node == nil:
		return false
	case denied:
		return f.Key.Target == v1alpha1.TargetConsumer // the binding has to accept a claim
	case errors.As(f.Err, &exists), errors.Is(f.Err, reservation.ErrTaken), lacksNamespace(f.Err), apierrors.HasStatusCause(f.Err, corev1.NamespaceTerminatingCause):
		return true
	case errors.As(f.Err, &answer):
		return isRejectedForOthers(plan, f.Node.ID, answer.Status())
	default:
		return false
	}
}

// isRejectedForOthers is true for a quota, a nested instance that could wait itself, and invalid values that all come from references.
func isRejectedForOthers(plan *engine.Plan, node v1alpha1.NodeID, said metav1.Status) bool {
	if reason := rejection.ReasonOfAnswer(said); reason == v1alpha1.ReasonQuotaExceeded || reason == v1alpha1.ReasonNestedBlocked {
		return true
	}
	fields := rejection.FieldCauses(said)
	return len(fields) > 0 && !slices.ContainsFunc(fields, func(cause metav1.StatusCause) bool { return !plan.IsFromReference(node, cause.Field) })
}

func (s *scope) awaitsOthers(plan *engine.Plan, f rejection.Finding) bool {
	return v1alpha1.WaitsForOthers(s.request.Instance) && dependsOnOthers(plan, f)
}

// accepts says whether there are no findings but those that a write waits for.
func (p *preflight) accepts(plan *engine.Plan, findings []rejection.Finding) bool {
	return !slices.ContainsFunc(findings, func(f rejection.Finding) bool { return !p.scope.mode.isWrite || !p.scope.awaitsOthers(plan, f) })
}

// verdict rejects a request for its findings, or returns a warning if the instance waits for all of them.
func (p *preflight) verdict(plan *engine.Plan, findings []rejection.Finding) (warnings []string, err error) {
	if len(findings) == 0 {
		return nil, nil
	}
	if !p.scope.mode.isWrite {
		return nil, reject(p.scope.request, findings)
	}
	if p.accepts(plan, findings) {
		awaited := reject(p.scope.request, findings).ErrStatus.Details.Causes
		return []string{"accepted, and waits for other objects: " + engine.Truncated(rejection.Summary(awaited))}, nil
	}
	rejected := rejectWrite(p.scope.request, p.scope.mode, findings)
	if !slices.ContainsFunc(findings, func(f rejection.Finding) bool { return !dependsOnOthers(plan, f) }) {
		suggestWaiting(&rejected.ErrStatus, engine.Marked(p.scope.request.Instance))
	}
	return nil, rejected
}

// suggestWaiting tells people of the annotation. The parent of a nested instance learns of it by a cause. That has the field and message of
// another one, since kubectl prints these once.
func suggestWaiting(status *metav1.Status, isNested bool) {
	last := &status.Details.Causes[len(status.Details.Causes)-1]
	status.Message += v1alpha1.WaitForOthersHint
	last.Message += v1alpha1.WaitForOthersHint // of a 422, kubectl only prints the causes
	if isNested {
		status.Details.Causes = append(status.Details.Causes, metav1.StatusCause{Type: v1alpha1.CauseTypeCanWait, Field: last.Field, Message: last.Message})
	}
}

// rejectWrite is reject, except for an update that wants names which are taken. Flux's force and kubectl's --force answer the reasons
// Conflict and Invalid, and Flux also the word "immutable", by deleting the instance with its data. They could not create it again.
// So the reason is AlreadyExists, and other findings have to wait for the next request.
func rejectWrite(request Request, mode mode, findings []rejection.Finding) *Rejection {
	taken := slices.DeleteFunc(slices.Clone(findings), func(f rejection.Finding) bool {
		return rejection.Classify(request.subject(), f).Code != http.StatusConflict
	})
	if !mode.isUpdate || len(taken) == 0 {
		return reject(request, findings)
	}
	rejected := reject(request, taken)
	rejected.ErrStatus.Reason = metav1.StatusReasonAlreadyExists
	return rejected
}

// describeAwaited makes a failed row Pending if it waits for another object.
func (r *report) describeAwaited(plan *engine.Plan, row *v1alpha1.ComposedResource) {
	if row.State != v1alpha1.StateFailed {
		return
	}
	f := rejection.Finding{Node: plan.Node(v1alpha1.NodeID(row.ID)), Key: row.Key()}
	if state := r.inventory.children[f.Key]; state != nil && state.err != nil {
		f.Err = state.err
	} else if f.Node != nil && f.Node.Err != nil {
		f.Err = f.Node.Err
	}
	if r.scope.awaitsOthers(plan, f) {
		row.State, row.Message = v1alpha1.StatePending, engine.Truncated(engine.Describe(*row)+engine.WaitsForOther+row.Message)
	}
}
