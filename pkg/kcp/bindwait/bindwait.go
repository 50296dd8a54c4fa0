// Package bindwait tells a write whether it has waited for kcp to finish a binding.
package bindwait

import (
	"context"
	"sync/atomic"
)

type key struct{}

// Track returns a context, and a function that says whether Note was called with it.
func Track(ctx context.Context) (_ context.Context, hasWaited func() bool) {
	waited := &atomic.Bool{}
	return context.WithValue(ctx, key{}, waited), waited.Load
}

// Note says that a read is about to wait.
func Note(ctx context.Context) {
	if waited, ok := ctx.Value(key{}).(*atomic.Bool); ok {
		waited.Store(true)
	}
}
