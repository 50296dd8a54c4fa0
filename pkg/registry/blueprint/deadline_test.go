package blueprint

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPublishingLeavesTimeForTheAnswer(t *testing.T) {
	for request, want := range map[time.Duration]time.Duration{34 * time.Second: 31 * time.Second, 4 * time.Second: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), request)
			defer cancel()
			publishing, stop := beforeAnswer(ctx)
			defer stop()
			if <-publishing.Done(); time.Since(began) != want {
				t.Errorf("it ends after %s of %s, want %s", time.Since(began), request, want)
			}
		})
	}
}
