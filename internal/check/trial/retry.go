package trial

import (
	"cmp"
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// retryPause is the time between two attempts.
const retryPause = 500 * time.Millisecond

// pendingError is a state through which a healthy installation passes, for a time that depends on its load.
type pendingError struct{ error }

func (e pendingError) Unwrap() error { return e.error }

// pending marks an error, if there is one.
func pending(err error) error {
	if err == nil {
		return nil
	}
	return pendingError{err}
}

// finalError must not happen even once, whatever a second attempt would show.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// until calls each function once, one after the other. It repeats only one that has got an answer which is pending.
func (t *trial) until(ctx context.Context, tries ...func() error) error {
	for _, try := range tries {
		if err := retry(ctx, 0, isMarkedPending, try); err != nil {
			return err
		}
	}
	return nil
}

// await is for what has yet to appear. It also bears failures for a while, since kcp authorizes and routes from caches.
func (t *trial) await(ctx context.Context, tries ...func() error) error {
	for _, try := range tries {
		if err := retry(ctx, t.Wait, isPendingOrBusy, try); err != nil {
			return err
		}
	}
	return nil
}

// retry waits for what is pending until ctx ends. It bears other errors for as long as patience says.
func retry(ctx context.Context, patience time.Duration, isPending func(error) bool, try func() error) error {
	var last error
	for giveUp := time.Now().Add(patience); ; {
		err := try()
		_, isFinal := errors.AsType[finalError](err)
		switch {
		case err == nil, isFinal:
			return err
		case ctx.Err() != nil:
			return cmp.Or(last, err) // this attempt was cut short, and the one before has the cause
		case isPending(err):
			giveUp = time.Now().Add(patience)
		case !time.Now().Before(giveUp):
			return err
		}
		last = err
		if concurrent.Sleep(ctx, retryPause) != nil {
			return last
		}
	}
}

func isMarkedPending(err error) bool {
	_, isMarked := errors.AsType[pendingError](err)
	return isMarked
}

func isPendingOrBusy(err error) bool {
	isMarked := isMarkedPending(err)
	if unserved, ok := errors.AsType[unservedError](err); ok {
		err = &apierrors.StatusError{ErrStatus: unserved.status} // either server may be busy
	}
	return isMarked || apierrors.IsServiceUnavailable(err) || apierrors.IsTooManyRequests(err) || apierrors.IsTimeout(err)
}
