package registry

import (
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// RetryAfterSeconds is when clients are told to try again if something is busy or can't be reached.
const RetryAfterSeconds = 2

// Unavailable makes a 503 of a failure on the way to another server. It logs the cause, which names krop's servers, and does not
// tell the client. If the other server has answered with a Status, that is returned instead. Clients are told to try
// again unless the failure has taken long already.
func Unavailable(what string, cause error) error {
	var status apierrors.APIStatus
	if errors.As(cause, &status) && !errors.Is(cause, plane.ErrNotReachable) {
		return &apierrors.StatusError{ErrStatus: status.Status()} // without what it was wrapped in on the way
	}
	klog.Background().Info("something a request needs is unavailable", "reason", what, "err", cause)
	if plane.TimedOut(cause) {
		return apierrors.NewServiceUnavailable(what)
	}
	return TryAgain(what)
}

// TryAgain is a 503 with Retry-After.
func TryAgain(what string) error {
	unavailable := apierrors.NewServiceUnavailable(what)
	unavailable.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: RetryAfterSeconds}
	return unavailable
}

// Refused makes a Status of an error that names a limit: 422, 413, or 429 with Retry-After. It returns any other error as it
// is.
func Refused(err error) error {
	var over *budget.Over
	var already apierrors.APIStatus
	if !errors.As(err, &over) || errors.As(err, &already) {
		return err
	}
	switch over.Answer {
	case budget.TooLarge:
		return apierrors.NewRequestEntityTooLargeError(over.Error())
	case budget.Busy:
		return apierrors.NewTooManyRequests(over.Error(), RetryAfterSeconds)
	default:
		return unprocessable(over.Error())
	}
}

// unprocessable is a 422 that is about no field.
func unprocessable(message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusUnprocessableEntity, Reason: metav1.StatusReasonInvalid, Message: message,
	}}
}

// CheckSize is kind.CheckSize with a Status.
func CheckSize(limits budget.Limits, bound *budget.Bound, object *unstructured.Unstructured) error {
	return Refused(kind.CheckSize(limits, bound, object))
}
