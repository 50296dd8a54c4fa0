package fairqueue

import (
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Passes and requests compete for the same API servers. So while there are requests, the patient passes of an export run one at a
// time. They never wait for a request to end, nor for another export, and they use all slots again when their patience is used up.

const (
	// requestMemory is how long after a request more are expected. Passes that have begun can't yield any more.
	requestMemory = 5 * time.Second
	// slowPass is when a pass no longer delays the next one. It probably waits for a plane or a webhook of one consumer.
	slowPass = time.Second
	// yieldRecheck is how often a worker looks whether one of these times has passed, as long as keys yield.
	yieldRecheck = 100 * time.Millisecond
)

// lane is a part of an export's background work.
type lane int

const (
	noLane      lane = iota // events
	promptLane              // somebody may wait for these passes
	patientLane             // these yield to requests
)

func laneOf[T Trigger[T]](why T) lane {
	switch {
	case !why.IsBackground():
		return noLane
	case why.Patience() > 0:
		return patientLane
	default:
		return promptLane
	}
}

type patientPass struct {
	key   v1alpha1.InstanceKey
	began time.Time
}

// Yield says that a request has just used the API servers that passes use.
func (q *Queue[T]) Yield() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.lastRequest = time.Now()
}

// YieldsUntil is how long the calls of a pass that has just begun should wait for requests. It has passed if they shouldn't.
func (q *Queue[T]) YieldsUntil(key v1alpha1.InstanceKey, why T) time.Time {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if laneOf(why) != patientLane || time.Since(q.lastRequest) >= requestMemory {
		return time.Time{}
	}
	return time.Now().Add(min(slowPass, why.Patience()-time.Since(q.entries[key].since)))
}

// HasPatient says whether patient passes of an export wait for a worker.
func (q *Queue[T]) HasPatient(export v1alpha1.ExportKey) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	_, waits := q.yieldsUntil[export]
	return waits
}

// limitYielding makes the lane of a patient key yield no longer than the key may. The mutex is held.
func (q *Queue[T]) limitYielding(e *queuedKey[T]) {
	until := e.since.Add((*e.trigger).Patience())
	if earlier, ok := q.yieldsUntil[e.key.Export]; !ok || until.Before(earlier) {
		q.yieldsUntil[e.key.Export] = until
	}
}

// endYielding forgets the patience of an export once its patient lane is empty. The mutex is held.
func (q *Queue[T]) endYielding(export v1alpha1.ExportKey) {
	if !q.waiting.background.has(tenant{background: true, export: export}, tenant{lane: patientLane, export: export}) {
		delete(q.yieldsUntil, export)
	}
}

// yields says whether the next patient key of an export has to wait. If so, a worker will ask again. The mutex is held.
func (q *Queue[T]) yields(export v1alpha1.ExportKey) bool {
	isRunning := time.Since(q.lastPatient[export].began) < slowPass
	if !isRunning || time.Since(q.lastRequest) >= requestMemory || !time.Now().Before(q.yieldsUntil[export]) {
		return false
	}
	if !q.rechecking {
		q.rechecking = true
		time.AfterFunc(yieldRecheck, q.recheck)
	}
	return true
}

func (q *Queue[T]) recheck() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.rechecking = false
	q.wakeUp.Signal()
}
