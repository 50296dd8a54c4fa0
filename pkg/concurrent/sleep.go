package concurrent

import (
	"context"
	"time"
)

// Sleep waits for the duration or for the end of ctx, and returns ctx.Err().
func Sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err()
}
