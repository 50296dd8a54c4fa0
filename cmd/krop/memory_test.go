package main

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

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
