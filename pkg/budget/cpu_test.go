package budget

import (
	"context"
	"testing"
	"time"
)

func TestASlotRestsForAsLongAsItWasUsed(t *testing.T) {
	slots := NewCPUSlots(1)
	release, err := slots.Acquire(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	for time.Since(began) < 20*time.Millisecond { // is work
	}
	used := time.Since(began)
	release()
	again, err := slots.Acquire(t.Context(), "b")
	if err != nil {
		t.Fatal(err)
	}
	if waited := time.Since(began) - used; waited < used {
		t.Errorf("used for %s, and given away again after %s", used, waited)
	}
	again()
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
