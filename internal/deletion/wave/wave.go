// Package wave marks deletes that are sent together, so that they share one check of a host's identity.
package wave

import (
	"context"
	"time"
)

type key struct{}

// Join returns the context for a delete of the wave that began at this time. The delete must have a UID as its precondition: then it
// fails on a cluster that takes the host's place after the check.
func Join(ctx context.Context, began time.Time) context.Context {
	return context.WithValue(ctx, key{}, began)
}

// Began is zero outside of a wave.
func Began(ctx context.Context) time.Time {
	began, _ := ctx.Value(key{}).(time.Time)
	return began
}
