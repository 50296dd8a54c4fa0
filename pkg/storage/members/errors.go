package members

import (
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Error is a call that etcd has not answered, in words for any user. It has no code of gRPC, so etcd's client doesn't repeat the call.
type Error string

const (
	// ErrUnreachable is for a call that has had no effect.
	ErrUnreachable Error = "krop's storage can't be reached now"
	// ErrUnconfirmed is for a write that may have been applied, or may still be.
	ErrUnconfirmed Error = "krop's storage has not confirmed a write, which may still take effect"
)

// Error implements error.
func (e Error) Error() string { return string(e) }

// Status makes it a 503. With Retry-After, client-go would repeat the request, of which an earlier write may have taken effect.
func (e Error) Status() metav1.Status {
	return metav1.Status{Status: metav1.StatusFailure, Code: http.StatusServiceUnavailable, Reason: metav1.StatusReasonServiceUnavailable, Message: string(e)}
}
