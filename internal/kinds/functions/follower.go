package functions

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// probePeriod is how late the status says that a function is down, and how late a renewed Secret is read. Calls don't wait for probes.
	probePeriod = 10 * time.Second
	// retryPeriod is the pause after a first failure. It doubles up to probePeriod.
	retryPeriod = 500 * time.Millisecond
	// checkTimeout bounds one look, if kcp, a host or etcd hang.
	checkTimeout = time.Minute
)

// follower keeps the connection to one function.
type follower struct {
	*Controller
	key  v1alpha1.FunctionKey
	loop *follow.Loop
	// started is closed by start, once the first state is known or overdue. Only Run writes the state.
	started chan struct{}
	start   func()
	state   atomic.Pointer[state]

	// Only Run uses the rest.
	uid      types.UID
	endpoint function.Endpoint // of the connection
	provider deletion.Provider
	logged   string // the last message of the condition Ready
}

// state has either a connection, or the reason that consumers get for its absence.
type state struct {
	connection *function.Connection
	problem    error
}

func (c *Controller) newFollower(key v1alpha1.FunctionKey, loop *follow.Loop) *follower {
	f := &follower{Controller: c, key: key, loop: loop, started: make(chan struct{})}
	f.start = sync.OnceFunc(func() { close(f.started) })
	f.state.Store(&state{problem: errUnread})
	time.AfterFunc(callTime(c.Limits), f.start) // calls must not wait longer for a Secret than for a function
	return f
}

// Run implements follow.Follower.
func (f *follower) Run(ctx context.Context) {
	ctx = klog.NewContext(ctx, klog.FromContext(ctx).WithValues("cluster", f.key.Cluster, "function", f.key.Name))
	defer f.set(state{problem: errMissing})
	retry := retryPeriod
	f.loop.Repeat(ctx, func(ctx context.Context) (pause time.Duration, exists bool) {
		err := f.check(ctx)
		if f.start(); err == nil {
			pause, retry = probePeriod, retryPeriod
		} else {
			pause, retry = retry, min(2*retry, probePeriod)
		}
		return pause, !errors.Is(err, errMissing)
	})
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
		f.uid, f.provider = stored.UID, deletion.Provider{}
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
