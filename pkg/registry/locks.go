package registry

import (
	"context"
	"math"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// Locks gives one lock per instance or blueprint. Requests and the controllers take it, so that only one of them works on an
// instance at a time. That holds within a process; between processes, resourceVersions do the same. Two instances never share
// a lock, as they would with hashed mutexes: a child that is itself an instance is written while its parent's lock is held.
//
// The zero value is ready. Safe for concurrent use.
type Locks struct {
	held concurrent.Slots[v1alpha1.InstanceKey]
}

// Lock waits for the key's lock, or for the end of ctx, which it then returns as error.
func (l *Locks) Lock(ctx context.Context, key v1alpha1.InstanceKey) (unlock func(), err error) {
	return l.held.Acquire(ctx, key, 1)
}

// LockForRequest takes the lock of what a request writes. It waits until waiting ends, and then fails with a timeout of that
// message. Meanwhile the request gives up the CPU slot that it may have, since the holder of the lock may wait for that.
func LockForRequest(ctx, waiting context.Context, locks *Locks, key v1alpha1.InstanceKey, message string) (unlock func(), err error) {
	budget.ReleaseCPUSlot(ctx)
	unlock, err = locks.Lock(waiting, key)
	if err != nil {
		return nil, apierrors.NewTimeoutError(message, RetryAfterSeconds)
	}
	if err := budget.ReacquireCPUSlot(ctx); err != nil {
		unlock()
		return nil, Refused(err)
	}
	return unlock, nil
}

// Gate keeps new instances out while their blueprint is being deleted, so that none is created after they were counted. Updates
// and deletes don't pass it. Enter may be called concurrently; callers of Close and Open hold the blueprint's lock.
type Gate struct {
	creates *semaphore.Weighted // a unit for each create; all of them while the gate is closed
	closed  atomic.Bool
}

const allCreates = math.MaxInt64

// NewGate makes an open gate.
func NewGate() *Gate { return &Gate{creates: semaphore.NewWeighted(allCreates)} }

// Enter lets a create in, which must call leave once its instance is stored. It never waits: while the gate is closed, it
// fails with a 503 that is worth a retry, since the deletion may yet be rejected.
func (g *Gate) Enter() (leave func(), err error) {
	if !g.creates.TryAcquire(1) {
		return nil, TryAgain("no instance can be created now: its blueprint is being deleted")
	}
	return func() { g.creates.Release(1) }, nil
}

// Close keeps creates out and waits for those that have entered. If ctx ends first, it fails and the gate is open again.
func (g *Gate) Close(ctx context.Context) error {
	if g.closed.Load() {
		return nil
	}
	err := g.creates.Acquire(ctx, allCreates)
	g.closed.Store(err == nil)
	return err
}

// Open lets creates in again.
func (g *Gate) Open() {
	if g.closed.Swap(false) {
		g.creates.Release(allCreates)
	}
}
