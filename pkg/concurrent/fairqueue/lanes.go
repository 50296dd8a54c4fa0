package fairqueue

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

// lane is a part of an export's background work. Lanes take turns, so that a retry doesn't wait for a whole rollout.
type lane int

const (
	noLane     lane = iota // events
	promptLane             // somebody may wait for these passes
	bulkLane
)

func laneOf[T Trigger[T]](why T) lane {
	switch {
	case !why.IsBackground():
		return noLane
	case why.IsBulk():
		return bulkLane
	default:
		return promptLane
	}
}

// HasBulk says whether bulk passes of an export wait for a worker.
func (q *Queue[T]) HasBulk(export v1alpha1.ExportKey) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.waiting.background.has(tenant{background: true, export: export}, tenant{lane: bulkLane, export: export})
}
