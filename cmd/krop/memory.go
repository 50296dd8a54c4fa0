package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/resident"
)

const (
	// mostHeadroom is how much a small heap may grow until garbage is collected, if there is that much memory. More saves little.
	mostHeadroom = 256 << 20
	// headroomShare: the headroom takes at most an eighth of the memory limit.
	headroomShare = 8
	// mostGCPercent keeps the headroom in proportion: it is at most twice the heap. That halves Go's default cost of collecting.
	mostGCPercent = 200
	// smallestHeap is what Go takes for the size of a smaller heap, as at the start.
	smallestHeap = 4 << 20
	// The process is idle if it allocates less than idleBytes in an idleInterval. That is about what one create takes.
	idleInterval, idleBytes = 5 * time.Second, 2 << 20
)

// tuneCollector gives Go's garbage collector a target that follows from the heap's size and from the memory limit of the container, or
// else from the machine's memory. By default, Go collects whenever the heap has doubled. krop's heap is small, and requests fill it
// several times a second. The variables GOMEMLIMIT and GOGC take precedence.
func tuneCollector(ctx context.Context) {
	limit, err := memlimit.Set(memlimit.WithProvider(memlimit.ApplyFallback(memlimit.FromCgroup, memlimit.FromSystem)))
	if err == nil && os.Getenv("GOGC") == "" {
		keepHeadroom(min(mostHeadroom, uint64(limit)/headroomShare))
		go releaseWhenIdle(ctx, readHeap, debug.FreeOSMemory)
	}
}

// keepHeadroom lets the heap grow by its own size until the next collection, or by up to twice that within the headroom. After each
// collection, it does so again.
func keepHeadroom(headroom uint64) {
	debug.SetGCPercent(int(min(mostGCPercent, max(100, 100*headroom/max(smallestHeap, readHeap().live)))))
	runtime.AddCleanup(new([]byte), keepHeadroom, headroom) // the slice is garbage already
}

// heapBytes is what was in use at the last collection, and what was allocated since the start.
type heapBytes struct{ live, allocated uint64 }

func readHeap() heapBytes {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	return heapBytes{live: samples[0].Value.Uint64(), allocated: samples[1].Value.Uint64()}
}

// releaseWhenIdle gives the garbage of a burst back to the system, which Go would only do after minutes. A release costs a collection.
// So it waits until as much was allocated as is in use: Go's default would have collected by then, too.
func releaseWhenIdle(ctx context.Context, read func() heapBytes, release func()) {
	var before, released heapBytes
	for ticks := time.Tick(idleInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		now := read()
		if now.allocated-before.allocated < idleBytes && now.allocated-released.allocated >= now.live {
			release()
			released = now
		}
		before = now
	}
}

// releaseBinary gives back the pages of the binary that only the start has needed.
func releaseBinary() {
	if err := resident.ReleaseBinary(); err != nil {
		klog.Background().V(1).Info("the binary's unused pages stay resident", "err", err)
	}
}
