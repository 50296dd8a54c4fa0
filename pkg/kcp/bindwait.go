package kcp

import (
	"context"
	"sync/atomic"
)

// This file tells a write whether it has waited for kcp to finish a binding.

type bindingWaitKey struct{}

// TrackBindingWait returns a context, and a function that says whether NoteBindingWait was called with it.
func TrackBindingWait(ctx context.Context) (_ context.Context, hasWaited func() bool) {
	waited := &atomic.Bool{}
	return context.WithValue(ctx, bindingWaitKey{}, waited), waited.Load
}

// NoteBindingWait says that a read is about to wait.
func NoteBindingWait(ctx context.Context) {
	if waited, ok := ctx.Value(bindingWaitKey{}).(*atomic.Bool); ok {
		waited.Store(true)
	}
}
