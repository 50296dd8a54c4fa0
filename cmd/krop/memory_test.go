package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheHeapGrowsInProportionToItsSize(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	const headroom = 128 << 20
	keepHeadroom(headroom)
	small := make([]byte, headroom/8)
	awaitGoal(t, func(live, goal uint64) bool { return goal >= live*23/10 && goal < live*34/10 })
	medium := make([]byte, headroom/2)
	awaitGoal(t, func(live, goal uint64) bool {
		return live > headroom/2 && goal >= live+headroom*9/10 && goal < live+max(live, headroom)*11/10
	})
	large := make([]byte, headroom)
	awaitGoal(t, func(live, goal uint64) bool { return live > headroom && goal >= live*19/10 && goal < live*21/10 })
	runtime.KeepAlive([][]byte{small, medium, large})
}

func TestMemoryIsReleasedOnceAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const live = 10 * idleBytes
		var allocated, releases atomic.Uint64
		read := func() heapBytes { return heapBytes{live: live, allocated: allocated.Load()} }
		go releaseWhenIdle(t.Context(), read, func() { releases.Add(1) })
		for _, phase := range []struct {
			name                       string
			intervals, bytes, releases uint64
		}{
			{"a burst", 10, live, 0},
			{"its end", 1, 0, 1},
			{"nothing", 100, 0, 0},
			{"a little at a time", 40, idleBytes / 2, 2},
		} {
			for range phase.intervals {
				allocated.Add(phase.bytes)
				time.Sleep(idleInterval)
				synctest.Wait()
			}
			if got := releases.Swap(0); got != phase.releases {
				t.Errorf("%s: %d releases, want %d", phase.name, got, phase.releases)
			}
		}
	})
}

// awaitGoal collects garbage until the heap's size and the size at which garbage is collected next are as wanted.
func awaitGoal(t *testing.T, isRight func(live, goal uint64) bool) {
	t.Helper()
	read := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/goal:bytes"}}
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		runtime.GC()
		runtime.Gosched()
		if metrics.Read(read); isRight(read[0].Value.Uint64(), read[1].Value.Uint64()) {
			return
		}
	}
	t.Fatalf("%d MiB are in use, and garbage is collected at %d MiB", read[0].Value.Uint64()>>20, read[1].Value.Uint64()>>20)
}
