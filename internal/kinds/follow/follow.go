// Package follow runs one goroutine for each stored object of a kind, so that an object that hangs delays no other. Events only say which
// object to look at: its follower reads it from storage.
package follow

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/internal/concurrent/informer"
)

const (
	// minPause bounds how often a tenant can make krop look at an object.
	minPause    = 250 * time.Millisecond
	pauseJitter = 0.2
)

// Follower looks after one object.
type Follower interface {
	// Run is called once, in a goroutine of its own, and calls Loop.Repeat. ctx ends when it returns.
	Run(ctx context.Context)
}

// Set has a follower for each stored object. Safe for concurrent use.
type Set[K comparable, F Follower] struct {
	keyOf       func(*unstructured.Unstructured) K
	newFollower func(K, *Loop) F

	mutex   sync.Mutex
	running context.Context // followers run under it; nil before Open and after Run
	members map[K]member[F]
	ended   sync.WaitGroup
}

type member[F Follower] struct {
	follower F
	loop     *Loop
	stop     context.CancelFunc
}

// NewSet makes a set that starts no follower before Open. newFollower must return quickly, and must not call the set.
func NewSet[K comparable, F Follower](keyOf func(*unstructured.Unstructured) K, newFollower func(K, *Loop) F) *Set[K, F] {
	return &Set[K, F]{keyOf: keyOf, newFollower: newFollower, members: map[K]member[F]{}}
}

// Open lets Follow start followers, also before Run is called. They end with ctx, or with Run.
func (s *Set[K, F]) Open(ctx context.Context) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.running = ctx
}

// IsOpen says whether Open was called, and Run has not ended.
func (s *Set[K, F]) IsOpen() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.running != nil
}

// Run calls Follow for each object of the source, and for each of its events. It returns ctx's error when all followers have returned.
func (s *Set[K, F]) Run(ctx context.Context, source informer.Source) error {
	err := informer.Run(ctx, source, events[K, F]{s})
	s.mutex.Lock()
	for _, m := range s.members {
		m.stop()
	}
	s.running = nil
	s.mutex.Unlock()
	s.ended.Wait()
	return err
}

// Get returns the follower of an object, if it has one.
func (s *Set[K, F]) Get(key K) (F, bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	m, known := s.members[key]
	return m.follower, known
}

// Follow wakes the follower of an object, or starts one. It returns false if there is none, and the set is not open.
func (s *Set[K, F]) Follow(key K) (F, bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	m, known := s.members[key]
	if known {
		m.loop.Wake()
	}
	if known || s.running == nil {
		return m.follower, known
	}
	ctx, stop := context.WithCancel(s.running)
	loop := &Loop{woken: make(chan struct{}, 1), leave: func() bool { return s.leave(key) }}
	m = member[F]{follower: s.newFollower(key, loop), loop: loop, stop: stop}
	s.members[key] = m
	s.ended.Go(func() {
		defer stop()
		m.follower.Run(ctx)
	})
	return m.follower, true
}

// leave removes the follower of an object that is gone, unless an event has come since: it may have been created again.
func (s *Set[K, F]) leave(key K) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if len(s.members[key].loop.woken) > 0 {
		return false
	}
	delete(s.members, key)
	return true
}

// events is a Set as an informer.Handler.
type events[K comparable, F Follower] struct{ set *Set[K, F] }

func (e events[K, F]) Decode(object *unstructured.Unstructured) K { return e.set.keyOf(object) }
func (e events[K, F]) Put(key K)                                  { e.set.Follow(key) }
func (e events[K, F]) Gone(key K)                                 { e.set.Follow(key) }
func (events[K, F]) Synced()                                      {}

// Loop paces one follower.
type Loop struct {
	woken chan struct{}
	leave func() bool
}

// Wake asks for another check soon. It never blocks, and any goroutine may call it.
func (l *Loop) Wake() {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

// Repeat calls check at once, and again after the pause that it returns or after Wake. Pauses are up to a fifth longer, and a quarter of a
// second is added. Repeat returns true when the object is gone and the follower has left the set, and false when ctx has ended.
func (l *Loop) Repeat(ctx context.Context, check func(context.Context) (pause time.Duration, exists bool)) (isGone bool) {
	for {
		pause, exists := check(ctx)
		if !exists && l.leave() {
			return true
		}
		if !sleep(ctx, minPause, nil) || !sleep(ctx, wait.Jitter(pause, pauseJitter), l.woken) {
			return false
		}
	}
}

// sleep returns false if ctx has ended.
func sleep(ctx context.Context, pause time.Duration, woken <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-woken:
	case <-time.After(pause):
	}
	return ctx.Err() == nil
}
