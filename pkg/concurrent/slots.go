package concurrent

import (
	"container/list"
	"context"
	"sync"
)

// Slots is a semaphore for each key. A key takes no memory while nobody holds one of its slots.
//
// The zero value is ready. Safe for concurrent use.
type Slots[K comparable] struct {
	mutex sync.Mutex
	keys  map[K]*semaphore
}

// semaphore differs from that of x/sync in that its size can change.
type semaphore struct {
	size, held int
	waiters    list.List // of chan struct{}, which is closed to hand over a slot. Empty while held < size.
}

// Acquire waits for one of the key's slots, first come first served. If ctx ends while it waits, it returns ctx.Err(). A free
// slot is taken even if ctx has ended. Further calls of release do nothing.
//
// The key has as many slots as the latest call says, and at least one. A smaller size takes no slot from its holder.
func (s *Slots[K]) Acquire(ctx context.Context, key K, size int) (release func(), err error) {
	granted := make(chan struct{})
	var waiter *list.Element
	s.update(key, func(of *semaphore) { of.size, waiter = max(size, 1), of.waiters.PushBack(granted) })
	select {
	case <-granted:
	case <-ctx.Done():
		s.update(key, func(of *semaphore) {
			select {
			case <-granted:
			default:
				of.waiters.Remove(waiter)
				err = ctx.Err()
			}
		})
	}
	if err != nil {
		return nil, err
	}
	return sync.OnceFunc(func() { s.update(key, func(of *semaphore) { of.held-- }) }), nil
}

// Len is the number of keys of which a slot is held.
func (s *Slots[K]) Len() int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.keys)
}

// update changes the key's semaphore, and hands out the slots that are free afterwards.
func (s *Slots[K]) update(key K, change func(*semaphore)) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.keys == nil {
		s.keys = map[K]*semaphore{}
	}
	of := s.keys[key]
	if of == nil {
		of = &semaphore{}
		s.keys[key] = of
	}
	change(of)
	for ; of.held < of.size && of.waiters.Len() > 0; of.held++ {
		close(of.waiters.Remove(of.waiters.Front()).(chan struct{}))
	}
	if of.held == 0 {
		delete(s.keys, key)
	}
}
