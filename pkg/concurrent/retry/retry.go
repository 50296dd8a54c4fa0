// Package retry repeats a call, and always returns the error of its last attempt. client-go's package of that name takes an attempt whose
// context has ended for the end of its own wait, and returns nil: a write that has timed out would count as done.
package retry

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
)

var (
	// DefaultRetry is for a conflict between a few writers.
	DefaultRetry = retry.DefaultRetry
	// DefaultBackoff is for a conflict with a controller that may go on writing.
	DefaultBackoff = retry.DefaultBackoff
)

// OnError calls attempt again while it fails with such an error, as often as the backoff allows.
func OnError(backoff wait.Backoff, isPassing func(error) bool, attempt func() error) (last error) {
	_ = retry.OnError(backoff, isPassing, func() error {
		last = attempt()
		return last
	})
	return last
}

// OnConflict is OnError for conflicts. The attempt has to read the object again.
func OnConflict(backoff wait.Backoff, attempt func() error) error {
	return OnError(backoff, apierrors.IsConflict, attempt)
}
