package reservation

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// shortMemory is how long a kind is taken for small after a list. It only has to span a burst of requests.
	shortMemory = time.Minute
	// maxShort bounds those kinds. A request for a forgotten one may wait for one more list.
	maxShort = 1 << 10
)

// sharedLists lets concurrent requests share the list of a kind. Safe for concurrent use.
type sharedLists struct {
	mutex sync.Mutex
	// latest has the newest list of each kind, while that runs.
	latest map[watchKey]*sharedList
	// short has the keys whose last list has ended within a page, with an error or without.
	short *cache.LRUExpireCache
}

// sharedList has its result once done is closed.
type sharedList struct {
	done  chan struct{}
	index *index
	err   error
}

func newSharedLists() *sharedLists {
	return &sharedLists{latest: map[watchKey]*sharedList{}, short: cache.NewLRUExpireCache(maxShort)}
}

// running is nil if the kind is not being listed.
func (s *sharedLists) running(key watchKey) *sharedList {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.latest[key]
}

// await waits for a list, which may be nil, so that a large kind has one at a time. A small kind is quicker to list again.
func (s *sharedLists) await(ctx context.Context, key watchKey, earlier *sharedList) error {
	if _, isShort := s.short.Get(key); isShort || earlier == nil {
		return nil
	}
	return earlier.wait(ctx)
}

// after returns the result of a list that has begun later than an earlier one, which may be nil. It calls list unless another request
// has done so.
func (s *sharedLists) after(ctx context.Context, key watchKey, earlier *sharedList, list func() (*index, error)) (*index, error) {
	for {
		if err := s.await(ctx, key, earlier); err != nil {
			return nil, err
		}
		shared, isOwn := s.join(key, earlier, list)
		if err := shared.wait(ctx); err != nil {
			return nil, err
		}
		if shared.err == nil || isOwn {
			return shared.index, shared.err
		}
		earlier = shared // the error may be about the other request, such as its consumer's limit on calls
	}
}

func (s *sharedLists) join(key watchKey, earlier *sharedList, list func() (*index, error)) (_ *sharedList, isOwn bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if latest := s.latest[key]; latest != nil && latest != earlier {
		return latest, false
	}
	own := &sharedList{done: make(chan struct{})}
	s.latest[key] = own
	go func() {
		own.index, own.err = list()
		s.finish(key, own)
	}()
	return own, true
}

func (s *sharedLists) finish(key watchKey, ended *sharedList) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.latest[key] == ended {
		delete(s.latest, key)
	}
	close(ended.done)
}

// wait fails as a call to the host would if ctx ends first.
func (l *sharedList) wait(ctx context.Context) error {
	select {
	case <-l.done:
		return nil
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.Canceled) {
			return ctx.Err()
		}
		return fmt.Errorf("%w: the names in use are still being listed: %w", plane.ErrNotReachable, ctx.Err())
	}
}
