package functions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// probePeriod is how late the status says that a function is down, and how late a renewed Secret is read. Calls don't wait for probes.
	probePeriod = 10 * time.Second
	// passTimeout bounds a pass, if kcp, a host or etcd hang.
	passTimeout = time.Minute
)

// reconciler keeps the connection to one function.
type reconciler struct {
	*Controller
	loop *kinds.Loop
	// started is closed by start, once the first state is known or overdue. Only the loop writes the state.
	started chan struct{}
	start   func()
	state   atomic.Pointer[state]

	// Only the loop uses the rest.
	uid      types.UID
	endpoint functionclient.Endpoint // of the connection
	logged   string                  // the last message of the condition Ready
}

// state has either a connection, or the reason that consumers get for its absence.
type state struct {
	connection *functionclient.Connection
	problem    error
}

func (c *Controller) newReconciler(loop *kinds.Loop) *reconciler {
	f := &reconciler{Controller: c, loop: loop, started: make(chan struct{})}
	f.start = sync.OnceFunc(func() { close(f.started) })
	f.state.Store(&state{problem: errUnread})
	time.AfterFunc(callTime(c.Limits), f.start) // calls must not wait longer for a Secret than for a function
	return f
}

// Reconcile brings connection and status up to date. All replicas connect, and one runs the image and writes the status.
func (f *reconciler) Reconcile(ctx context.Context) (time.Duration, error) {
	defer f.start()

	// If etcd fails, the connection stays as it is.
	stored, err := f.objects.Get(ctx, f.loop.Key)
	if errors.Is(err, kinds.ErrGone) {
		f.Close()
	}
	if err != nil {
		return 0, err
	}
	if stored.UID != f.uid {
		f.uid = stored.UID
		f.state.Swap(&state{problem: errUnread}).close(f.Limits)
	}

	// Calls only need the connection, so it comes first.
	pause, failure := kinds.Jittered(probePeriod), f.connect(ctx, stored)
	if !f.Owns(f.loop.Key.Cluster) {
		return pause, waitingAfter(f.probe(ctx, failure))
	}
	if isLeaving, err := f.removeIfDue(ctx, stored); isLeaving {
		return pause, err
	}
	if stored.Spec.Image != "" && f.Images != nil {
		failure = cmp.Or(f.Images.Ensure(ctx, stored), failure)
	}
	if failure = f.probe(ctx, failure); ctx.Err() != nil {
		return 0, ctx.Err()
	}
	return pause, f.report(ctx, stored, failure)
}

// Close implements kinds.Reconciler.
func (f *reconciler) Close() { f.set(state{problem: errMissing}) }

// probe returns an earlier error if there is one. It probes in any case, which replaces a dead connection.
func (f *reconciler) probe(ctx context.Context, earlier error) (err error) {
	if connection := f.state.Load().connection; connection != nil {
		err = connection.Probe(ctx)
	}
	if earlier != nil {
		return earlier
	}
	return err
}

// connect replaces the connection if the endpoint has changed. It keeps the connection while the endpoint can't be read.
func (f *reconciler) connect(ctx context.Context, stored *v1alpha1.Function) error {
	isConnected := f.state.Load().connection != nil
	endpoint, err := f.endpointOf(ctx, stored)
	switch {
	case isConnected && err == nil && endpoint.Equal(f.endpoint):
		return nil
	case isConnected && err != nil && !errors.Is(functionclient.ProblemOf(err).Cause, errWithdrawn):
		return err
	case err == nil:
		var connection *functionclient.Connection
		if connection, err = functionclient.Connect(endpoint, f.Limits); err == nil {
			f.endpoint = endpoint
			f.set(state{connection: connection})
			return nil
		}
	}
	// The message may name Secrets and hosts of the provider.
	reason := functionclient.ProblemOf(err).Reason
	f.set(state{problem: &functionclient.Problem{Reason: reason, Message: fmt.Sprintf("the Function is not ready (%s)", reason)}})
	return err
}

func (f *reconciler) set(next state) {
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
