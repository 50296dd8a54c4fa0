package main

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// The process is idle if it allocates less than idleBytes in an idleInterval. That is about what one create takes.
const idleInterval, idleBytes = 5 * time.Second, 2 << 20

// tuneCollector tells Go's garbage collector the memory limit of the container, or else the machine's memory, and has it return memory
// after a burst. The variables GOMEMLIMIT and GOGC take precedence.
func tuneCollector(ctx context.Context) {
	_, err := memlimit.Set(memlimit.WithProvider(memlimit.ApplyFallback(memlimit.FromCgroup, memlimit.FromSystem)))
	if err == nil && os.Getenv("GOGC") == "" {
		go releaseWhenIdle(ctx, readHeap, debug.FreeOSMemory)
	}
}

// heapBytes is what was in use at the last collection, and what was allocated since the start.
type heapBytes struct{ live, allocated uint64 }

func readHeap() heapBytes {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	return heapBytes{live: samples[0].Value.Uint64(), allocated: samples[1].Value.Uint64()}
}

// releaseWhenIdle gives the garbage of a burst back to the system, which Go would only do after minutes. A release costs a collection.
// So it waits until as much was allocated as is in use: Go would have collected by then, too.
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
