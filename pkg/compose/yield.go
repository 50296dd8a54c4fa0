package compose

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// API servers don't know which of krop's calls a user waits for. So a pass that yields has few calls in flight, and begins none while a
// user's write is being composed.

const (
	// yieldingCalls is how many calls of such a pass a write may meet.
	yieldingCalls = 2
	// writeGap is how long a write counts after its preflight, while it stores the instance, and after its last call, while it answers.
	writeGap = 15 * time.Millisecond
	// yieldPoll is how often a waiting call looks whether the writes have ended.
	yieldPoll = 3 * time.Millisecond
)

// IsNestedInstance says whether an instance is the child of another. krop itself writes these, and a rollout must not yield to its own writes.
func IsNestedInstance(instance metav1.Object) bool {
	return instance.GetLabels()[v1alpha1.LabelInstanceUID] != ""
}

// turns is the state of a pass that yields.
type turns struct {
	writes *atomic.Int64 // of users
	until  time.Time
	calls  *semaphore.Weighted
}

type turnsKey struct{}

// takeTurns counts a user's write until end is called, or returns a context whose calls yield.
func (c *Composer) takeTurns(ctx context.Context, request Request) (_ context.Context, end func()) {
	if request.Admission && !IsNestedInstance(request.Instance) {
		c.writes.Add(1)
		return ctx, func() { time.AfterFunc(writeGap, func() { c.writes.Add(-1) }) }
	}
	if time.Now().Before(request.YieldsUntil) {
		ctx = context.WithValue(ctx, turnsKey{}, turns{c.writes, request.YieldsUntil, semaphore.NewWeighted(yieldingCalls)})
	}
	return ctx, func() {}
}

// awaitTurn returns when a call may begin. done has to be called after it.
func awaitTurn(ctx context.Context) (done func()) {
	t, yields := ctx.Value(turnsKey{}).(turns)
	if !yields {
		return func() {}
	}
	ctx, cancel := context.WithDeadline(ctx, t.until)
	defer cancel()
	if t.calls.Acquire(ctx, 1) != nil {
		return func() {}
	}
	for t.writes.Load() > 0 && ctx.Err() == nil {
		time.Sleep(yieldPoll)
	}
	return func() { t.calls.Release(1) }
}
