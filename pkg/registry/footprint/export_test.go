package footprint

import "sync/atomic"

// Heap has the limit that krop derives from the chart's 2 GiB. Garbage counts as live until a refresh.
type Heap struct{ Used, Garbage atomic.Int64 }

func (*Heap) limit() int64  { return (2 << 30) * 9 / 10 }
func (h *Heap) live() int64 { return h.Used.Load() + h.Garbage.Load() }
func (h *Heap) refresh()    { h.Garbage.Store(0) }

var NewWithHeap = newBudget
