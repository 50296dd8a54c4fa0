package rejection

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// MaxCauses is how many causes an answer lists. Children of a list that fail for the same reason are one cause.
	MaxCauses = 50
	// retryAfterSeconds is when clients are told to try again if a plane could not answer.
	retryAfterSeconds = 2
)

// causeUnavailable is the type of causes that a retry may not have.
const causeUnavailable metav1.CauseType = "Unavailable"

// Status makes one Status of all findings. Its code is that of the finding that takes longest to correct: first what the user has
// to change in the instance (422), then an object that is in the way (409), then what somebody has to allow (403), then all
// other answers of a child's API, and last what may succeed on the next try (429, then 503), since a retry only helps if nothing
// else is wrong. There must be a finding.
func Status(of pass.Instance, findings []Finding) *apierrors.StatusError {
	var worst *Problem
	var causes []metav1.StatusCause
	seen := map[string]bool{}
	for _, f := range findings {
		p := Classify(of, f)
		if worst == nil || rank(p.Code) < rank(worst.Code) {
			worst = p
		}
		// Children of one list that fail for the same reason are one cause.
		if id := fmt.Sprintf("%s %d %s", f.field(), p.Code, p.Message); !seen[id] {
			seen[id] = true
			causes = append(causes, causesOf(f, p)...)
		}
	}
	status := newStatus(of, worst.Code, causes)
	if worst.Code == http.StatusServiceUnavailable && slices.ContainsFunc(findings, isOutage) {
		status.ErrStatus.Details.RetryAfterSeconds = 0
	}
	return status
}

// Invalid is the Status for a field of the instance itself.
func Invalid(of pass.Instance, field, message string) *apierrors.StatusError {
	cause := metav1.StatusCause{Type: metav1.CauseTypeFieldValueInvalid, Field: field, Message: message}
	return newStatus(of, http.StatusUnprocessableEntity, []metav1.StatusCause{cause})
}

// AreLocal says whether all findings are conflicts or missing permissions in the consumer's workspace, or data that the instance keeps.
func AreLocal(of pass.Instance, findings []Finding) bool {
	for _, f := range findings {
		if keepsData(f.Err) {
			continue
		}
		if f.Key.Target != v1alpha1.TargetConsumer {
			return false
		}
		if code := problemOf(of, f).Code; code != http.StatusConflict && code != http.StatusForbidden {
			return false
		}
	}
	return true
}

// isOutage says that a retry within seconds is unlikely to help. kubectl would repeat the request ten times before it says anything.
func isOutage(f Finding) bool {
	_, isHostDown := errors.AsType[*plane.HostError](f.Err)
	isFunctionDown := engine.IsUnavailable(f.Err) && !errors.As(f.Err, new(*budget.Over))
	// kcp has just forwarded the request, so it is probably busy and not down.
	isInKcp := f.Key.Target == v1alpha1.TargetConsumer || f.Key.Target == v1alpha1.TargetProvider
	isHostInTrouble := (plane.TimedOut(f.Err) || apierrors.IsInternalError(f.Err)) && !isInKcp
	return isHostDown || isFunctionDown || isHostInTrouble
}

func newStatus(of pass.Instance, code int32, causes []metav1.StatusCause) *apierrors.StatusError {
	instance := of.Object
	gvk := instance.GroupVersionKind()
	name := instance.GetName()
	if name == "" {
		name = instance.GetGenerateName()
	}
	status := metav1.Status{
		Status: metav1.StatusFailure, Code: code, Reason: reasonOf(code),
		Message: fmt.Sprintf("%s %q %s: %s", gvk.GroupKind(), name, outcome(code), Summary(causes)),
		Details: &metav1.StatusDetails{Group: gvk.Group, Kind: gvk.Kind, Name: name, Causes: shortened(causes)},
	}
	if code == http.StatusServiceUnavailable || code == http.StatusTooManyRequests {
		status.Details.RetryAfterSeconds = retryAfterSeconds
	}
	return &apierrors.StatusError{ErrStatus: status}
}

func reasonOf(code int32) metav1.StatusReason {
	return apierrors.NewGenericServerResponse(int(code), "", schema.GroupResource{}, "", "", 0, false).Status().Reason
}

// rank orders codes by how long they keep a request from succeeding.
func rank(code int32) int {
	switch code {
	case http.StatusUnprocessableEntity:
		return 0
	case http.StatusConflict:
		return 1
	case http.StatusForbidden:
		return 2
	case http.StatusTooManyRequests:
		return 4
	case http.StatusServiceUnavailable:
		return 5
	default:
		return 3
	}
}

func outcome(code int32) string {
	if code == http.StatusUnprocessableEntity {
		return "is invalid"
	}
	return "can't be composed"
}

// causesOf is a finding by field: the instance's field that an expression has read, or else the field of the child, below its
// node.
func causesOf(f Finding, p *Problem) []metav1.StatusCause {
	if engine.IsPipelineError(f.Err) {
		return []metav1.StatusCause{{Type: causeType(p.Code), Field: "spec", Message: p.Message}}
	}
	if keepsData(f.Err) {
		return []metav1.StatusCause{{Type: v1alpha1.CauseTypeKeepsData, Field: f.field(), Message: p.Error()}}
	}
	if failures := ExpressionErrors(f.Err); len(failures) > 0 {
		return []metav1.StatusCause{{Type: metav1.CauseTypeFieldValueInvalid, Field: fieldOf(f, failures[0]), Message: p.Message}}
	}
	own := slices.DeleteFunc(slices.Clone(p.Causes), func(c metav1.StatusCause) bool { return c.Message == "" || c.Field == "" })
	if len(own) == 0 {
		return []metav1.StatusCause{{Type: causeType(p.Code), Field: f.field(), Message: p.Error()}}
	}
	causes := make([]metav1.StatusCause, 0, len(own))
	for _, cause := range own {
		causes = append(causes, metav1.StatusCause{
			Type: cause.Type, Field: f.field() + "." + cause.Field,
			Message: fmt.Sprintf("%s: %s: %s", p.subject, cause.Field, cause.Message),
		})
	}
	return causes
}

func causeType(code int32) metav1.CauseType {
	switch code {
	case http.StatusServiceUnavailable:
		return causeUnavailable
	case http.StatusConflict:
		return metav1.CauseTypeFieldValueDuplicate
	case http.StatusForbidden:
		return metav1.CauseTypeForbidden
	default:
		return metav1.CauseTypeFieldValueInvalid
	}
}

// fieldOf is the first field of the instance that a failed expression reads; the message names them all.
func fieldOf(f Finding, failure *engine.ExpressionError) string {
	switch {
	case len(failure.Fields) > 0:
		return failure.Fields[0]
	case f.Node != nil:
		return f.field()
	default:
		return "status"
	}
}

// Summary is the causes in one line, for clients that show nothing else.
func Summary(causes []metav1.StatusCause) string {
	listed := make([]string, 0, len(causes))
	for _, cause := range shortened(causes) {
		listed = append(listed, cause.Message)
	}
	if more := len(causes) - len(listed); more > 0 {
		listed = append(listed, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(listed, "; ")
}

func shortened(causes []metav1.StatusCause) []metav1.StatusCause {
	return causes[:min(len(causes), MaxCauses)]
}
