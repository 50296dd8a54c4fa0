package budget

import (
	"context"
	"math"
	"runtime"
	"sync"
	"time"
)

// CPU is the slots for work that keeps a core busy for more than a few milliseconds: evaluating at length, compiling, and
// what is done to a large body before it is composed. One core is always left for everything else.
//
// It is global, since the cores are the process's.
var CPU = NewCPUSlots(max(1, runtime.GOMAXPROCS(0)-1))

// CPUSlots are given to tenants in turn. After each use a slot rests for as long as it was used, so that this work gets half
// of its cores: there are other processes on the machine. Safe for concurrent use.
type CPUSlots struct{ slots *FairSemaphore }

// NewCPUSlots makes a number of slots.
func NewCPUSlots(count int) *CPUSlots {
	return &CPUSlots{slots: NewFairSemaphore(count, count, math.MaxInt)}
}

// Acquire waits for a slot, which has to be released once. It fails with *Over of CPUSeconds.
func (s *CPUSlots) Acquire(ctx context.Context, tenant string) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(CPUSeconds.Default)*time.Second)
	defer cancel()
	free, err := s.slots.Acquire(ctx, tenant)
	if err != nil {
		return nil, Limits{}.More(CPUSeconds)
	}
	began := time.Now()
	return func() { time.AfterFunc(time.Since(began), free) }, nil
}

// CPUSlot is the slot that a request may have while it works on its body. The request must release it before it waits for
// anything but storage: whoever has what it waits for may itself wait for a slot.
type CPUSlot struct {
	slots  *CPUSlots
	tenant string

	mutex   sync.Mutex
	used    bool
	release func() // nil: it has none
}

type cpuSlotKey struct{}

// WithCPUSlot lets the code that handles the request release and reacquire its slot. The request has none yet.
func WithCPUSlot(ctx context.Context, slots *CPUSlots, tenant string) (context.Context, *CPUSlot) {
	slot := &CPUSlot{slots: slots, tenant: tenant}
	return context.WithValue(ctx, cpuSlotKey{}, slot), slot
}

// Acquire waits for a slot, unless the request has one. One goroutine at a time may call it.
func (s *CPUSlot) Acquire(ctx context.Context) error {
	if has, _ := s.state(); has {
		return nil
	}
	release, err := s.slots.Acquire(ctx, s.tenant)
	if err != nil {
		return err
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.used, s.release = true, release
	return nil
}

// Release gives the slot back, if the request has one.
func (s *CPUSlot) Release() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.release != nil {
		s.release()
		s.release = nil
	}
}

func (s *CPUSlot) state() (has, used bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.release != nil, s.used
}

// ReleaseCPUSlot gives back the slot that the request may have: from here on it waits for others.
func ReleaseCPUSlot(ctx context.Context) {
	if slot, ok := ctx.Value(cpuSlotKey{}).(*CPUSlot); ok {
		slot.Release()
	}
}

// ReacquireCPUSlot waits for a slot if the request had one before.
func ReacquireCPUSlot(ctx context.Context) error {
	slot, ok := ctx.Value(cpuSlotKey{}).(*CPUSlot)
	if !ok {
		return nil
	}
	if _, used := slot.state(); !used {
		return nil
	}
	return slot.Acquire(ctx)
}
