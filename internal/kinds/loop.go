package kinds

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// minPause bounds how often a tenant can make krop look at an object.
	minPause = 250 * time.Millisecond
	// The backoff doubles from firstRetry to lastRetry. That is short, since no event says that a right or a server is back.
	firstRetry = 500 * time.Millisecond
	lastRetry  = 10 * time.Second
	// jitter is the share by which Jittered may lengthen a pause.
	jitter = 0.2
)

var (
	// ErrGone says that the object is not stored.
	ErrGone = errors.New("the object is gone")
	// ErrWaiting asks for a backoff like any error, but is no fault of krop's: the status says what the object waits for.
	ErrWaiting = errors.New("the object is waiting")
	// ErrPanic stands for a panic, whose value may not be for tenants.
	ErrPanic = errors.New("internal error: krop's log has the cause")
)

// Loop calls one Reconciler.
type Loop struct {
	// Key names the object.
	Key Key

	options   Options
	workspace *workspace
	running   context.Context
	stop      context.CancelFunc
	woken     chan struct{}
	deadline  atomic.Pointer[time.Time] // of the pass that is running

	// Only the loop's goroutine uses the rest.
	backoff time.Duration
	// isLogged says that one of the failures since the last success is in the log.
	isLogged bool
}

func newLoop(ctx context.Context, runtime *Runtime, options Options, key Key) *Loop {
	l := &Loop{Key: key, options: options, woken: make(chan struct{}, 1)}
	l.running, l.stop = context.WithCancel(ctx)
	l.workspace = runtime.join(l)
	return l
}

// Context ends with the loop. It is for work that outlasts a pass.
func (l *Loop) Context() context.Context { return l.running }

// Wake asks for another pass soon. It never blocks, and any goroutine may call it.
func (l *Loop) Wake() {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

// ResetBackoff is for a pass that finds new work.
func (l *Loop) ResetBackoff() { l.backoff, l.isLogged = 0, false }

// run returns when the context has ended, or when the object is gone and forget agrees.
func (l *Loop) run(reconciler Reconciler, forget func() bool) {
	runtime := l.workspace.runtime
	defer runtime.leave(l)
	for l.running.Err() == nil {
		provider, leases := l.workspace.due.Changed(), runtime.Leases.Changed()
		pause, err := l.pass(reconciler)
		if errors.Is(err, ErrGone) && forget() {
			break
		}
		due := l.next(pause, err)
		_ = concurrent.Sleep(l.running, minPause) // the select sees the end too
		select {
		case <-l.running.Done():
		case <-l.woken:
		case <-due:
		case <-provider:
		case <-leases:
		}
	}
	l.stop()
	_ = Recovering(l.running, l.options.Kind, func() error { reconciler.Close(); return nil }) // a panic is logged
}

func (l *Loop) pass(reconciler Reconciler) (pause time.Duration, err error) {
	began := time.Now()
	deadline := began.Add(l.options.Timeout)
	ctx, cancel := context.WithDeadline(l.running, deadline)
	defer cancel()
	l.deadline.Store(&deadline)
	defer l.deadline.Store(nil)

	err = Recovering(ctx, l.options.Kind, func() (err error) {
		pause, err = reconciler.Reconcile(ctx)
		return err
	})
	if l.running.Err() != nil {
		return pause, err
	}
	if observe(l.options.Kind, began, err); resultOf(err) == resultError && !l.isLogged {
		l.isLogged = true
		klog.FromContext(ctx).Info("pass has failed, and is tried again", "err", err)
	}
	return pause, err
}

// next tells when a pass is due without an event. It is nil if none is.
func (l *Loop) next(pause time.Duration, err error) <-chan time.Time {
	if err == nil {
		l.ResetBackoff()
	} else if l.backoff = min(max(2*l.backoff, firstRetry), lastRetry); pause <= 0 || pause > l.backoff {
		pause = Jittered(l.backoff)
	}
	if pause <= 0 {
		return nil
	}
	return time.After(pause)
}

// Jittered lengthens a pause a little, so that loops that have begun together drift apart.
func Jittered(pause time.Duration) time.Duration { return wait.Jitter(pause, jitter) }

// Recovering logs and counts a panic of do, and returns ErrPanic for it. Goroutines that a Reconciler starts need it too: one tenant's
// object must not end the server for all.
func Recovering(ctx context.Context, kind string, do func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			panics.WithLabelValues(kind).Inc()
			klog.FromContext(ctx).Error(fmt.Errorf("%v", value), "recovered from a panic", "stack", string(debug.Stack()))
			err = ErrPanic
		}
	}()
	return do()
}
