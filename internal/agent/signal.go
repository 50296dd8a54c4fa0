package agent

import (
	"context"
	"sync"
	"time"
)

// signal wakes all who wait. The zero value can be used.
type signal struct {
	mu    sync.Mutex
	fired chan struct{}
}

// next is closed by the next fire. Call it before reading the state, so that no change is missed.
func (s *signal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fired == nil {
		s.fired = make(chan struct{})
	}
	return s.fired
}

func (s *signal) fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fired != nil {
		close(s.fired)
		s.fired = nil
	}
}

// board is where goroutines publish their states by name. A change fires the signal.
type board[S comparable] struct {
	changed *signal
	mu      sync.Mutex
	states  map[string]S
}

// get returns the zero value if nothing is published.
func (b *board[S]) get(name string) S {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.states[name]
}

// set does nothing once ctx has ended: a successor may have published by then. It says whether the state has changed.
func (b *board[S]) set(ctx context.Context, name string, state S) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil || b.states[name] == state {
		return false
	}
	if b.states == nil {
		b.states = map[string]S{}
	}
	b.states[name] = state
	b.changed.fire()
	return true
}

// keep forgets the states of all other names, and returns these names.
func (b *board[S]) keep(isKept func(name string) bool) (forgotten []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range b.states {
		if !isKept(name) {
			delete(b.states, name)
			forgotten = append(forgotten, name)
		}
	}
	return forgotten
}

// pause returns false if ctx ends first.
func pause(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}
