package instance

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
)

// namespaceFact is what writes read about their namespace.
type namespaceFact interface {
	types.UID | []corev1.ResourceQuota
}

// sharedReads lets concurrent writes share one read, however long it takes. With singleflight, a write could either not stop waiting,
// or a panic would end the process.
//
// The zero value is ready. Safe for concurrent use.
type sharedReads[T namespaceFact] struct {
	running sync.Map // of *sharedRead[T], by key
}

type sharedRead[T namespaceFact] struct {
	waitedForBinding func() bool
	done             chan struct{} // closed when the fields below are final

	value T
	err   error
	// abandoned says that there is no answer, since the reader's request has ended or panicked.
	abandoned bool
}

// do calls read, or waits for the call that is running. If ctx ends first, it tells the client to try again, with the message unread.
func (s *sharedReads[T]) do(ctx context.Context, key v1alpha1.InstanceKey, unread string, read func(context.Context) (T, error)) (T, error) {
	tracked, waitedForBinding := kcp.TrackBindingWait(ctx)
	own := &sharedRead[T]{waitedForBinding: waitedForBinding, done: make(chan struct{}), abandoned: true}
	for mayBeOlder := true; ; mayBeOlder = false {
		found, isRunning := s.running.LoadOrStore(key, own)
		if !isRunning {
			break
		}
		other := found.(*sharedRead[T])
		if !other.await(ctx) {
			var none T
			return none, registry.TryAgain(unread)
		}
		// A read that is older than this write can't reject it: the client may have created the namespace in between.
		isOutdated := mayBeOlder && other.isRejection()
		if !other.abandoned && !isOutdated {
			return other.value, other.err
		}
	}
	defer close(own.done)
	defer s.running.CompareAndDelete(key, own)
	own.value, own.err = read(tracked)
	own.abandoned = own.err != nil && ctx.Err() != nil
	own.noteWait(ctx)
	return own.value, own.err
}

// forget keeps further writes from sharing the running read.
func (s *sharedReads[T]) forget(key v1alpha1.InstanceKey) { s.running.Delete(key) }

// await is false if ctx ends first.
func (r *sharedRead[T]) await(ctx context.Context) bool {
	defer r.noteWait(ctx)
	select {
	case <-r.done:
		return true
	case <-ctx.Done():
		return false
	}
}

func (r *sharedRead[T]) noteWait(ctx context.Context) {
	if r.waitedForBinding() {
		kcp.NoteBindingWait(ctx)
	}
}

// isRejection says whether the read has failed in a way that clients don't retry.
func (r *sharedRead[T]) isRejection() bool {
	_, isRetried := apierrors.SuggestsClientDelay(r.err)
	return r.err != nil && !isRetried
}
