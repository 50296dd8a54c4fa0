package functionkind

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/function"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// probePeriod is how late the status says that a function is down, and how late a renewed Secret is read. Calls don't wait for probes.
	probePeriod = 10 * time.Second
	// retryPeriod is the pause after a first failure. It doubles up to probePeriod.
	retryPeriod = 500 * time.Millisecond
	// minPause bounds how often a tenant can make krop look at a Function.
	minPause = 250 * time.Millisecond
	// checkTimeout bounds one look, if kcp, a host or etcd hang.
	checkTimeout = time.Minute
	pauseJitter  = 0.2
)

// follower keeps the connection to one function.
type follower struct {
	*Controller
	key   v1alpha1.FunctionKey
	stop  context.CancelFunc
	woken chan struct{}
	// started is closed by start, once the first state is known or overdue. Only run writes the state.
	started chan struct{}
	start   func()
	state   atomic.Pointer[state]

	// Only run uses the rest.
	uid      types.UID
	endpoint function.Endpoint // of the connection
	provider providerState
	logged   string // the last message of the condition Ready
}

// state has either a connection, or the reason that consumers get for its absence.
type state struct {
	connection *function.Connection
	problem    error
}

func newFollower(c *Controller, key v1alpha1.FunctionKey, stop context.CancelFunc) *follower {
	f := &follower{Controller: c, key: key, stop: stop, woken: make(chan struct{}, 1), started: make(chan struct{})}
	f.start = sync.OnceFunc(func() { close(f.started) })
	f.state.Store(&state{problem: errUnread})
	time.AfterFunc(callTime(c.Limits), f.start) // calls must not wait longer for a Secret than for a function
	return f
}

func (f *follower) wake() {
	select {
	case f.woken <- struct{}{}:
	default:
	}
}

func (f *follower) run(ctx context.Context) {
	ctx = klog.NewContext(ctx, klog.FromContext(ctx).WithValues("cluster", f.key.Cluster, "function", f.key.Name))
	defer f.stop()
	defer f.set(state{problem: errMissing})
	for retry := retryPeriod; ctx.Err() == nil; {
		pause, err := probePeriod, f.check(ctx)
		f.start()
		switch {
		case errors.Is(err, errMissing) && f.leave():
			return
		case err != nil:
			pause, retry = retry, min(2*retry, probePeriod)
		default:
			retry = retryPeriod
		}
		sleep(ctx, minPause, nil)
		sleep(ctx, wait.Jitter(pause, pauseJitter), f.woken)
	}
}

func sleep(ctx context.Context, pause time.Duration, woken <-chan struct{}) {
	select {
	case <-time.After(pause):
	case <-woken:
	case <-ctx.Done():
	}
}

// leave removes the follower of a Function that is gone, unless an event has come since: it may have been created again.
func (f *follower) leave() bool {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if len(f.woken) == 0 {
		delete(f.followers, f.key)
	}
	return f.followers[f.key] == nil
}

// check brings connection and status up to date. An error asks for another check soon.
func (f *follower) check(running context.Context) error {
	ctx, cancel := context.WithTimeout(running, checkTimeout)
	defer cancel()

	// If etcd fails, the connection stays as it is.
	_, stored, err := f.get(ctx, f.key)
	if apierrors.IsNotFound(err) {
		f.set(state{problem: errMissing})
		return errMissing
	} else if err != nil {
		return err
	}
	if stored.UID != f.uid {
		f.uid, f.provider = stored.UID, providerState{}
		f.state.Swap(&state{problem: errUnread}).close(f.Limits)
	}

	// Calls only need the connection, so it comes first.
	err = f.connect(ctx, stored)
	if !f.Owns(f.key.Cluster) {
		return f.probe(ctx, err)
	}
	if isLeaving, err := f.removeIfDue(ctx, stored); isLeaving {
		return err
	}
	if stored.Spec.Image != "" && f.Images != nil {
		if failed := f.Images.Ensure(ctx, stored); failed != nil {
			err = failed
		}
	}
	if err = f.probe(ctx, err); running.Err() == nil {
		f.report(ctx, stored, function.ProblemOf(err))
	}
	return err
}

// probe returns an earlier error if there is one. It probes in any case, which replaces a dead connection.
func (f *follower) probe(ctx context.Context, earlier error) (err error) {
	if connection := f.state.Load().connection; connection != nil {
		err = connection.Probe(ctx)
	}
	if earlier != nil {
		return earlier
	}
	return err
}

// connect replaces the connection if the endpoint has changed. It keeps the connection while the endpoint can't be read.
func (f *follower) connect(ctx context.Context, stored *v1alpha1.Function) error {
	isConnected := f.state.Load().connection != nil
	endpoint, err := f.endpointOf(ctx, stored)
	switch {
	case isConnected && err == nil && endpoint.Equal(f.endpoint):
		return nil
	case isConnected && err != nil && !errors.Is(function.ProblemOf(err).Cause, errWithdrawn):
		return err
	case err == nil:
		var connection *function.Connection
		if connection, err = function.Connect(endpoint, f.Limits); err == nil {
			f.endpoint = endpoint
			f.set(state{connection: connection})
			return nil
		}
	}
	// The message may name Secrets and hosts of the provider.
	reason := function.ProblemOf(err).Reason
	f.set(state{problem: &function.Problem{Reason: reason, Message: fmt.Sprintf("the Function is not ready (%s)", reason)}})
	return err
}

func (f *follower) set(next state) {
	f.state.Swap(&next).close(f.Limits)
	f.start()
}

func callTime(limits budget.Limits) time.Duration {
	return time.Duration(limits.Of(budget.FunctionSeconds)) * time.Second
}

// close lets the calls end that are under way.
func (s *state) close(limits budget.Limits) {
	if s.connection != nil {
		time.AfterFunc(2*callTime(limits), s.connection.Close)
	}
}
