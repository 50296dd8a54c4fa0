// Package keyed runs one goroutine for each key of a set that changes.
package keyed

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"
)

// Group has the goroutines. The zero value has none. It is not safe for concurrent use.
type Group[K comparable] struct {
	stops   map[K]context.CancelFunc
	running sync.WaitGroup
}

// Set calls run in a goroutine for each new key, and ends the contexts of the keys that are gone.
func (g *Group[K]) Set(ctx context.Context, keys []K, run func(context.Context, K)) {
	wanted := sets.New(keys...)
	stops := make(map[K]context.CancelFunc, len(wanted))
	for key := range wanted {
		if stops[key] = g.stops[key]; stops[key] == nil {
			ctx, stop := context.WithCancel(ctx)
			stops[key] = stop
			g.running.Go(func() { run(ctx, key) })
		}
	}
	for key, stop := range g.stops {
		if !wanted.Has(key) {
			stop()
		}
	}
	g.stops = stops
}

// Wait waits until all goroutines have returned.
func (g *Group[K]) Wait() { g.running.Wait() }
