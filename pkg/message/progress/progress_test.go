package progress

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func expectLines(t *testing.T, want string, work func(context.Context)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		ctx, stop := Show(t.Context(), &out, "Working")
		work(ctx)
		stop()
		time.Sleep(time.Minute)
		if out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	})
}

func TestAQuickCommandPrintsNothing(t *testing.T) {
	expectLines(t, "", func(ctx context.Context) {
		Step(ctx, "Waiting")
		time.Sleep(time.Second)
	})
}

func TestALongStepIsRepeatedUntilItEnds(t *testing.T) {
	expectLines(t, "Waiting (2s)\nWaiting (12s)\nWorking (14s)\n", func(ctx context.Context) {
		end := Step(ctx, "Waiting")
		time.Sleep(13 * time.Second)
		end()
		Step(context.Background(), "Other work")
		time.Sleep(2 * time.Second)
	})
}

func TestReadingShowsTheAmount(t *testing.T) {
	const size = 3 << 20
	expectLines(t, "Reading: 3 MiB (2s)\n", func(ctx context.Context) {
		if count, err := io.Copy(io.Discard, Reader(ctx, "Reading", bytes.NewReader(make([]byte, size)))); count != size || err != nil {
			t.Errorf("read %d bytes: %v", count, err)
		}
		time.Sleep(3 * time.Second)
	})
}
