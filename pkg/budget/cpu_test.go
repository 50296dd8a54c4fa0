package budget

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBeyondABurstSlotsRestForAsLongAsTheyWereUsed(t *testing.T) {
	const use = 12 * time.Millisecond
	for _, count := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			slots := NewCPUSlots(count)
			for _, step := range []struct {
				name             string
				idle, work, rest time.Duration
			}{
				{"a burst", 0, 80 * use, 0},
				{"lasting work after a long pause", time.Hour, 1000 * use, 1000*use - cpuBurst},
				{"more of it", 0, 1000 * use, 1000 * use},
				{"after half a pause", cpuBurst / 2, 1000 * use, 1000*use - cpuBurst/2},
			} {
				time.Sleep(step.idle)
				began := time.Now()
				var tenants sync.WaitGroup
				var done atomic.Int64
				for tenant := range count {
					tenants.Go(func() {
						for done.Add(int64(use)) <= int64(count)*int64(step.work) {
							release, err := slots.Acquire(t.Context(), strconv.Itoa(tenant))
							if err != nil {
								t.Error(err)
								return
							}
							time.Sleep(use)
							release()
						}
					})
				}
				tenants.Wait()
				// The last uses of several slots don't end together.
				if rest := time.Since(began) - step.work; (rest - step.rest).Abs() > time.Duration(2*count)*use {
					t.Errorf("%d slots, %s: they have rested for %s, want %s", count, step.name, rest, step.rest)
				}
			}
		})
	}
}

func TestASlotIsReleasedOnce(t *testing.T) {
	slots := NewCPUSlots(1)
	ctx, slot := WithCPUSlot(t.Context(), slots, "a")
	if err := slot.Acquire(ctx); err != nil {
		t.Fatal(err)
	}
	ReleaseCPUSlot(ctx)
	slot.Release()
	release, err := slots.Acquire(t.Context(), "b")
	if err != nil {
		t.Fatal(err)
	}
	release()
	if err := ReacquireCPUSlot(ctx); err != nil {
		t.Fatal(err)
	}
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := slots.Acquire(stopped, "b"); err == nil {
		t.Error("the slot that was acquired again is free")
	}
	ReleaseCPUSlot(ctx)
	ReleaseCPUSlot(context.Background()) // nobody has one
	if err := ReacquireCPUSlot(context.Background()); err != nil {
		t.Error(err)
	}
	idle, never := WithCPUSlot(t.Context(), slots, "c")
	if err := ReacquireCPUSlot(idle); err != nil || never.release != nil {
		t.Errorf("a request that had no slot has one (%v)", err)
	}
}

func TestAcquiringTwiceTakesOneSlot(t *testing.T) {
	slots := NewCPUSlots(2)
	ctx, slot := WithCPUSlot(t.Context(), slots, "a")
	for range 2 {
		if err := slot.Acquire(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if slots.slots.used != 1 {
		t.Errorf("%d slots are taken", slots.slots.used)
	}
	slot.Release()
	acquire(t, slots.slots, "b", 1)()
}

func TestWorkThatCanNotWaitNamesItsBound(t *testing.T) {
	slots := NewCPUSlots(1)
	release, err := slots.Acquire(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := slots.Acquire(ctx, "b"); !IsBusy(err) {
		t.Errorf("got %v, want that it is busy", err)
	}
}
