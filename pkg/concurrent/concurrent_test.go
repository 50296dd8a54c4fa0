package concurrent

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func mustAcquire(t *testing.T, slots *Slots[string], key string, size int) (release func()) {
	t.Helper()
	release, err := slots.Acquire(t.Context(), key, size)
	if err != nil {
		t.Error(err)
		return func() {}
	}
	return release
}

func wantFull(t *testing.T, slots *Slots[string], key string, size int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := slots.Acquire(ctx, key, size); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("got %v, want to wait until the deadline", err)
	}
}

func TestSlotsAreCountedForEachKeyAndThenForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slots Slots[string]
		first, second := mustAcquire(t, &slots, "a", 2), mustAcquire(t, &slots, "a", 2)
		wantFull(t, &slots, "a", 2)
		mustAcquire(t, &slots, "b", 1)()
		first()
		first()
		third := mustAcquire(t, &slots, "a", 2)
		wantFull(t, &slots, "a", 2)
		second()
		third()
		if slots.Len() != 0 {
			t.Errorf("%d keys are left", slots.Len())
		}
	})
}

func TestSlotsServeWaitersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slots Slots[string]
		release := mustAcquire(t, &slots, "a", 1)
		served := make(chan int)
		for i := range 10 {
			go func() {
				defer mustAcquire(t, &slots, "a", 1)()
				served <- i
			}()
			synctest.Wait()
		}
		release()
		for want := range 10 {
			if got := <-served; got != want {
				t.Errorf("waiter %d was served in place %d", got, want)
			}
		}
	})
}

func TestTheLatestSizeOfSlotsCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slots Slots[string]
		defer mustAcquire(t, &slots, "a", 1)()
		mustAcquire(t, &slots, "a", 2)()
		wantFull(t, &slots, "a", 1)
	})
}

func TestBroadcastWakesOnlyEarlierWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var signal Signal
		first, second := signal.Changed(), signal.Changed()
		signal.Broadcast()
		signal.Broadcast()
		<-first
		<-second
		select {
		case <-signal.Changed():
			t.Error("woken by an earlier broadcast")
		default:
		}
	})
}

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		if err := Sleep(ctx, time.Second); err != nil || time.Since(start) != time.Second {
			t.Errorf("got %v after %v", err, time.Since(start))
		}
		if err := Sleep(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Minute {
			t.Errorf("got %v after %v", err, time.Since(start))
		}
	})
}
