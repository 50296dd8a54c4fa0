package plane

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// reach wraps an error in ErrNotReachable if the server didn't answer. Its answers, and the cancellation by the caller,
// are returned as they are.
func reach(err error) error {
	if errors.Is(err, ErrNotReachable) {
		return err
	}
	if status, ok := answer(err); ok {
		if fromProxy(status) {
			return fmt.Errorf("%w: %w", ErrNotReachable, err)
		}
		return err
	}
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNotReachable, err)
}

// IsTransient says whether the same request may succeed a moment later: a server could not be reached, was too busy, or has failed. An
// API server answers 500 when its etcd changes the leader, or a webhook is down. The error may be from a plane or from any other client.
func IsTransient(err error) bool {
	if status, isAnswered := answer(err); isAnswered && status.Code >= http.StatusInternalServerError && !isAboutObject(status) {
		return true
	}
	return errors.Is(err, ErrNotReachable) || errors.Is(err, ErrOutOfTime) || isNetworkFailure(err) || apierrors.IsTooManyRequests(err)
}

// aboutObject are the ways in which API servers reject an object with 500. None has a reason of its own.
var aboutObject = []string{
	removedVersion, untypedPatch, "failed to convert new object", "failed to convert merged object", "unable to convert unstructured object",
	"request is too large", "trying to send message larger than max",
}

func isAboutObject(status metav1.Status) bool {
	return slices.ContainsFunc(aboutObject, func(text string) bool { return strings.Contains(status.Message, text) })
}

// isNetworkFailure says whether a connection could not be made, broke or timed out, also behind a proxy. A certificate that either side
// rejects is no such failure: waiting does not repair it.
func isNetworkFailure(err error) bool {
	if status, ok := answer(err); ok {
		return fromProxy(status)
	}
	request, ok := errors.AsType[*url.Error](err)
	if !ok || errors.Is(err, context.Canceled) {
		return false
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op != "remote error" // an alert of TLS
	}
	return request.Timeout() || utilnet.IsProbableEOF(request) || utilnet.IsHTTP2ConnectionLost(request)
}

// TimedOut says whether a request has used up its time. Then its client shouldn't be told to retry at once: kubectl would do so
// ten times, and its user would wait for minutes.
func TimedOut(err error) bool {
	var timeout interface{ Timeout() bool }
	return errors.As(err, &timeout) && timeout.Timeout()
}

// answer returns the Status that a server has answered with; false if the error is of another kind.
func answer(err error) (metav1.Status, bool) {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return metav1.Status{}, false
	}
	return status.Status(), true
}

// fromProxy says whether the answer comes from a proxy that could not reach the API server.
func fromProxy(status metav1.Status) bool {
	switch status.Code {
	case http.StatusBadGateway:
		return true
	case http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return generic(status)
	default:
		return false
	}
}

// generic says whether the body was no Status, so that client-go has made one from the HTTP code.
func generic(status metav1.Status) bool {
	if status.Details == nil {
		return false
	}
	for _, cause := range status.Details.Causes {
		if cause.Type == metav1.CauseTypeUnexpectedServerResponse {
			return true
		}
	}
	return false
}

// IsNotServed says whether a plane answered that it doesn't serve the resource, as opposed to NotFound of an object. A
// consumer's plane doesn't serve resources that the export doesn't claim.
func IsNotServed(err error) bool {
	status, ok := answer(err)
	return ok && status.Code == http.StatusNotFound && (generic(status) || status.Details == nil || status.Details.Name == "")
}

// IsOutOfSight says that a read has failed because krop may not see a kind, or the plane does not serve it. A read that guards data may
// go on without an answer only then. After any other failure, the objects may be there.
func IsOutOfSight(err error) bool {
	_, isDenied := DeniedBy(err)
	return isDenied || apierrors.IsForbidden(err) || IsNotServed(err)
}

// Denial says which permission krop's user lacks on a plane. In a consumer's workspace, the reason is that a claim isn't accepted
// for this verb, or that there is no binding.
type Denial struct {
	Verb     string
	Resource schema.GroupResource
}

// Error says what is denied, where that is known without asking the plane.
func (d Denial) Error() string { return fmt.Sprintf("krop may not %s %s", d.Verb, d.Resource) }

// denialText matches the message of authorizers, which has no structured form: `User "krop" cannot create resource "secrets" in API group ""`.
var denialText = regexp.MustCompile(`cannot (\S+) resource "([^"/]*)[^"]*" in API group "([^"]*)"`)

// DeniedBy says whether an error is a 403 for a missing permission. Admission also answers with 403, for example because of a
// quota, a webhook or a terminating namespace. That says nothing about krop's permissions.
func DeniedBy(err error) (denial Denial, denied bool) {
	if errors.As(err, &denial) {
		return denial, true
	}
	status, ok := answer(err)
	if !ok || status.Reason != metav1.StatusReasonForbidden {
		return Denial{}, false
	}
	match := denialText.FindStringSubmatch(status.Message)
	if match == nil {
		return Denial{}, false
	}
	return Denial{Verb: match[1], Resource: schema.GroupResource{Group: match[3], Resource: match[2]}}, true
}
