package kcp

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
)

// kcp calls a binding Ready as soon as its kinds are bound. Other controllers of kcp start the export's virtual workspace and apply the
// claims, and may finish much later: with each new schema, a single worker rebuilds the virtual workspaces of all exports of that
// workspace, which also cuts the watches of their bindings. So requests wait for kcp and for the watch. krop's controllers don't:
// they get an event.

const (
	// requestPatience is how long after its arrival a request waits for all of that together, so that time is left for composing.
	// Then its client is told to try again.
	requestPatience = 15 * time.Second
	// labelPatience is how long a read is repeated if no delay of kcp explains why it is incomplete.
	labelPatience = 3 * time.Second
	// listPace is the least time between two attempts to list bindings, however many requests wait.
	listPace = 200 * time.Millisecond
)

// readBackoff has the pauses between the attempts of a request at a complete read.
var readBackoff = wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Steps: 5, Cap: time.Second}

// withPatience ends when a request should stop waiting for kcp.
func withPatience(ctx context.Context) (context.Context, context.CancelFunc) {
	arrived, ok := request.ReceivedTimestampFrom(ctx)
	if !ok {
		arrived = time.Now()
	}
	return context.WithDeadline(ctx, arrived.Add(requestPatience))
}

// statusReserve is the time that a request keeps for storing why it has waited in vain.
const statusReserve = 3 * time.Second

// awaitController polls until one of kcp's controllers has done its part of publishing. A worker gives up after its patience, and tries
// again later. A request has only one answer, so it uses the time that it has.
func awaitController(ctx context.Context, interval, patience time.Duration, isDone wait.ConditionWithContextFunc) error {
	_, isRequest := request.RequestInfoFrom(ctx)
	end, hasEnd := ctx.Deadline()
	if isRequest && hasEnd {
		patience = max(patience, time.Until(end)-statusReserve)
	}
	return wait.PollUntilContextTimeout(ctx, interval, patience, true, isDone)
}

// await waits until something holds for a workspace, and cuts the backoff of the watches short. It calls holds under the store's lock.
func (t *trackedExport) await(ctx context.Context, cluster logicalcluster.Name, holds func(logicalcluster.Name) bool) bool {
	for delay := readBackoff.DelayFunc(); ; {
		changed := t.changed.Changed()
		t.bindings.mu.RLock()
		done := holds(cluster)
		t.bindings.mu.RUnlock()
		if done || ctx.Err() != nil {
			return done
		}
		t.bindings.hurry(t.export)
		select {
		case <-time.After(delay()):
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// backOff waits for the delay, or only for listPace if a request is waiting.
func (s *shardBindings) backOff(ctx context.Context, delay time.Duration) {
	paced := time.Now().Add(listPace)
	select {
	case <-s.wakeUp:
	case <-time.After(delay):
	case <-ctx.Done():
	}
	_ = concurrent.Sleep(ctx, time.Until(paced))
}

// hurry says that an export may have a binding that its watches have not seen.
func (b *bindingStore) hurry(export v1alpha1.ExportKey) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if tracked := b.exports[export]; tracked != nil {
		tracked.wake()
	}
}

// errWatchBehind is plane.ErrIncomplete because the watch has not seen the binding as kcp has it.
var errWatchBehind = fmt.Errorf("%w", plane.ErrIncomplete)

// untilComplete makes a read. Within an API request, it repeats the read while it is incomplete and waiting may help.
func (c *completeReads) untilComplete(ctx context.Context, resource schema.GroupResource, read func() error) error {
	if _, isRequest := request.RequestInfoFrom(ctx); !isRequest {
		return read()
	}
	ctx, cancel := withPatience(ctx)
	defer cancel()
	for delay, lastPending := readBackoff.DelayFunc(), time.Now(); ; {
		err := c.attempt(ctx, resource, read)
		switch {
		case !errors.Is(err, plane.ErrIncomplete):
			return err
		case errors.Is(err, errWatchBehind) || errors.Is(err, errNewBinding) || !c.isApplied(resource):
			c.bindings.hurry(c.export)
			NoteBindingWait(ctx)
			lastPending = time.Now()
		case time.Since(lastPending) > labelPatience:
			return err
		}
		if concurrent.Sleep(ctx, delay()) != nil {
			return claimPending{err}
		}
	}
}

// isApplied says whether the watch has seen that kcp has applied the claim on a resource.
func (c *completeReads) isApplied(resource schema.GroupResource) bool {
	return c.hasWatchedBinding(func(binding *ConsumerBinding) bool { return binding.hasSynced(resource) })
}

// claimPending is plane.ErrIncomplete with Retry-After, so that clients repeat their request by themselves.
type claimPending struct{ error }

func (p claimPending) Unwrap() error { return p.error }

// Status implements apierrors.APIStatus.
func (p claimPending) Status() metav1.Status { return tryAgain(p) }

// tryAgain is a 503 with Retry-After.
func tryAgain(cause error) metav1.Status {
	status := apierrors.NewServiceUnavailable(cause.Error()).Status()
	status.Details = &metav1.StatusDetails{RetryAfterSeconds: 1}
	return status
}
