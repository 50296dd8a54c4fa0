package compose

import (
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// With v1alpha1.AnnotationWaitForOthers, a write is accepted although the state of other objects keeps some children from being written.
// These children are Pending, and the controller tries them again like any that has failed. So they get no right to anybody's object.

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
