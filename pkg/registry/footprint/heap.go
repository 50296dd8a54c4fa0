package footprint

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// shortPercent of the limit leaves the rest to stacks, to garbage, and to the requests that free memory.
	shortPercent = 75
	// refreshPause keeps rejected writes from using the CPU for collections, which take seconds on a full heap.
	refreshPause = 20 * time.Second
)

// heap is the memory of a process, in bytes.
type heap interface {
	limit() int64
	// live is what the last collection has found in use.
	live() int64
	// refresh brings live up to date soon.
	refresh()
}

func isShort(h heap) bool { return h.live() > h.limit()/100*shortPercent }

type processHeap struct {
	mutex     sync.Mutex
	refreshed time.Time
}

func (*processHeap) limit() int64 { return debug.SetMemoryLimit(-1) }

func (*processHeap) live() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64())
}

// refresh collects. After a burst, Go itself may not do so for two minutes.
func (h *processHeap) refresh() {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if time.Since(h.refreshed) > refreshPause {
		h.refreshed = time.Now()
		go runtime.GC()
	}
}
