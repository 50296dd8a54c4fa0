package agent

import (
	"context"
	"sync"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// board is where goroutines publish their states by name. Each change is broadcast.
type board[S comparable] struct {
	changed *concurrent.Signal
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
	b.changed.Broadcast()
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
