package compose

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// maxCauses is how many causes an answer lists. Children of a list that fail for the same reason are one cause.
	maxCauses = 50
	// retryAfterSeconds is when clients are told to try again if a plane could not answer.
	retryAfterSeconds = 2
)

// causeUnavailable is the type of causes that a retry may not have.
const causeUnavailable metav1.CauseType = "Unavailable"

// Rejection says why an instance can't be composed as it is. It is a Status with all findings.
type Rejection struct {
	*apierrors.StatusError
	// Local says that only something in the consumer's workspace is in the way, which the blueprint can't know: an existing object, or
	// what somebody has to allow, such as a quota.
	Local bool
	// HostGone says that the provider has given up the instance's host, so that trying again doesn't help.
	HostGone bool
}

// Unwrap is for clients of the Status.
func (r *Rejection) Unwrap() error { return r.StatusError }

// reject makes one Status of all findings. Its code is that of the finding that takes longest to correct: first what the user has
// to change in the instance (422), then an object that is in the way (409), then what somebody has to allow (403), then all
// other answers of a child's API, and last what may succeed on the next try (429, then 503), since a retry only helps if nothing
// else is wrong.
func reject(request Request, findings []finding) *Rejection {
	var worst *problem
	isLocal := true
	var causes []metav1.StatusCause
	seen := map[string]bool{}
	for _, f := range findings {
		p := classify(request, f)
		isLocal = isLocal && f.key.Target == v1alpha1.TargetConsumer && (p.code == http.StatusConflict || p.code == http.StatusForbidden)
		if worst == nil || rank(p.code) < rank(worst.code) {
			worst = p
		}
		// Children of one list that fail for the same reason are one cause.
		if id := fmt.Sprintf("%s %d %s", f.field(), p.code, p.message); !seen[id] {
			seen[id] = true
			causes = append(causes, causesOf(f, p)...)
		}
	}
	status := rejection(request, worst, causes)
	if worst.code == http.StatusServiceUnavailable && slices.ContainsFunc(findings, isOutage) {
		status.ErrStatus.Details.RetryAfterSeconds = 0
	}
	isHostGone := slices.ContainsFunc(findings, func(f finding) bool { return errors.Is(f.err, plane.ErrHostGone) })
	return &Rejection{StatusError: status, Local: isLocal, HostGone: isHostGone}
}

// isOutage says that a retry within seconds is unlikely to help. kubectl would repeat the request ten times before it says anything.
func isOutage(f finding) bool {
	_, isHostDown := errors.AsType[*plane.HostError](f.err)
	return isHostDown || engine.IsUnavailable(f.err) && !errors.As(f.err, new(*budget.Over)) || plane.TimedOut(f.err)
}

func rejection(request Request, worst *problem, causes []metav1.StatusCause) *apierrors.StatusError {
	instance := request.Instance
	gvk := instance.GroupVersionKind()
	name := instance.GetName()
	if name == "" {
		name = instance.GetGenerateName()
	}
	status := metav1.Status{
		Status: metav1.StatusFailure, Code: worst.code, Reason: reasonOf(worst.code),
		Message: fmt.Sprintf("%s %q %s: %s", gvk.GroupKind(), name, outcome(worst.code), summary(causes)),
		Details: &metav1.StatusDetails{Group: gvk.Group, Kind: gvk.Kind, Name: name, Causes: shortened(causes)},
	}
	if worst.code == http.StatusServiceUnavailable || worst.code == http.StatusTooManyRequests {
		status.Details.RetryAfterSeconds = retryAfterSeconds
	}
	return &apierrors.StatusError{ErrStatus: status}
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
func causesOf(f finding, p *problem) []metav1.StatusCause {
	if engine.IsPipelineError(f.err) {
		return []metav1.StatusCause{{Type: causeType(p.code), Field: "spec", Message: p.message}}
	}
	if failures := expressionErrors(f.err); len(failures) > 0 {
		return []metav1.StatusCause{{Type: metav1.CauseTypeFieldValueInvalid, Field: fieldOf(f, failures[0]), Message: p.message}}
	}
	own := slices.DeleteFunc(slices.Clone(p.causes), func(c metav1.StatusCause) bool { return c.Message == "" || c.Field == "" })
	if len(own) == 0 {
		return []metav1.StatusCause{{Type: causeType(p.code), Field: f.field(), Message: p.Error()}}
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
func fieldOf(f finding, failure *engine.ExpressionError) string {
	switch {
	case len(failure.Fields) > 0:
		return failure.Fields[0]
	case f.node != nil:
		return f.field()
	default:
		return "status"
	}
}

// summary is the causes in one line, for clients that show nothing else.
func summary(causes []metav1.StatusCause) string {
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
	return causes[:min(len(causes), maxCauses)]
}
