// Package fairqueue shares workers fairly among tenants. Queue is for the loop of instances, and Workqueue for all other controllers.
// Both have the order of turns.go.
package fairqueue

import (
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// eventsPerBackground is how many passes for events run for each background pass if both wait. Background passes continue even if
// there are always events, and events are hardly delayed while a resync reconciles thousands of instances.
const eventsPerBackground = 8

// Queue is the queue of instances that need a pass. It shares the workers fairly among tenants: they take turns, and each has a
// limited number of slots. A tenant with thousands of changes delays the others by one pass at most. Events come before background
// work. Only one worker has a key at a time.
// Safe for concurrent use.
//
// client-go's workqueue can't do this: it wakes a worker when a key is added, but not when a tenant has a free slot again.
type Queue[T Trigger[T]] struct {
	slots Slots

	mutex    sync.Mutex
	wakeUp   *sync.Cond // there may be a key for a worker
	closed   bool
	entries  map[v1alpha1.InstanceKey]*queuedKey[T]
	waiting  priorities[tenant, *queuedKey[T]] // events are urgent
	running  map[tenant]int                    // passes
	progress time.Time                         // when a pass last began or ended
}

// Slots are how many passes may run at once for one tenant.
type Slots struct{ Consumer, ConsumerInBackground, ExportInBackground int }

// Trigger says why a key needs a pass.
type Trigger[T any] interface {
	// And merges two triggers into one.
	And(other T) T
	// IsBackground says whether the pass has the lower priority.
	IsBackground() bool
	// IsBulk says whether a background pass is one of hundreds that nobody waits for.
	IsBulk() bool
}

// merge adds a trigger to one that may be nil.
func merge[T Trigger[T]](earlier *T, added T) *T {
	if earlier != nil {
		added = (*earlier).And(added)
	}
	return &added
}

// tenant is a consumer or, for background work, also an export. Exports have no limit for events: events concern single consumers,
// while a new revision concerns all consumers of the export. An export's background work has two lanes, which take turns.
type tenant struct {
	background bool
	lane       lane
	export     v1alpha1.ExportKey
	consumer   logicalcluster.Name
}

// queuedKey is a key that waits, is delayed, or is with a worker.
type queuedKey[T Trigger[T]] struct {
	key     v1alpha1.InstanceKey
	trigger *T          // asks for a pass now; nil if nothing does
	delayed *T          // asks for a pass when the timer ends; nil if nothing does
	waits   bool        // for a worker
	lane    lane        // in which it waits
	since   time.Time   // when it began to wait
	timer   *time.Timer // set while it is delayed
	due     time.Time   // when the timer ends
	tenants []tenant    // whose slots its pass takes; nil if no worker has the key
}

// New returns an empty queue.
func New[T Trigger[T]](slots Slots) *Queue[T] {
	registerMetrics()
	q := &Queue[T]{slots: slots, entries: map[v1alpha1.InstanceKey]*queuedKey[T]{}, running: map[tenant]int{}}
	q.wakeUp = sync.NewCond(&q.mutex)
	return q
}

// Add requests a pass, at once or after a delay. Both can be requested for one key: what comes first may only be an event of krop's own
// write. A pass that it leads to makes the delayed one unnecessary: see DropDelayed.
func (q *Queue[T]) Add(key v1alpha1.InstanceKey, why T, delay time.Duration) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.closed {
		return
	}
	e, ok := q.entries[key]
	if !ok {
		e = &queuedKey[T]{key: key}
		q.entries[key] = e
	}
	if delay > 0 {
		q.delay(e, why, delay)
	} else {
		e.trigger = merge(e.trigger, why)
		q.enqueue(e)
	}
}

// delay sets the timer, unless it ends earlier anyway. The mutex is held.
func (q *Queue[T]) delay(e *queuedKey[T], why T, delay time.Duration) {
	e.delayed = merge(e.delayed, why)
	due := time.Now().Add(delay)
	if e.timer != nil && e.due.Before(due) {
		return
	}
	e.stopTimer()
	e.due = due
	e.timer = time.AfterFunc(delay, func() {
		q.mutex.Lock()
		defer q.mutex.Unlock()
		if e.delayed != nil && !q.closed {
			e.trigger = merge(e.trigger, *e.delayed)
			e.dropDelayed()
			q.enqueue(e)
		}
	})
}

// DropDelayed is called when a pass of the key begins: it does what a delayed one would do. It returns the trigger for both.
func (q *Queue[T]) DropDelayed(key v1alpha1.InstanceKey, why T) T {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	e := q.entries[key]
	both := merge(e.delayed, why)
	e.dropDelayed()
	return *both
}

func (e *queuedKey[T]) dropDelayed() {
	e.stopTimer()
	e.delayed = nil
}

func (e *queuedKey[T]) stopTimer() {
	if e.timer != nil {
		e.timer.Stop()
		e.timer = nil
	}
}

// enqueue puts a key into the queue of its trigger. One that waits in the background moves if something more urgent comes.
// If a worker has the key, it waits until the worker is done. The mutex is held.
func (q *Queue[T]) enqueue(e *queuedKey[T]) {
	if e.tenants != nil {
		return
	}
	lane := laneOf(*e.trigger)
	switch {
	case !e.waits:
		e.waits, e.since = true, time.Now()
		queueDepth.Inc()
	case e.lane == lane || e.lane == noLane:
		return
	default:
		q.waiting.background.remove(e, q.tenantsOf(e)...)
	}
	queue := &q.waiting.background
	if e.lane = lane; lane == noLane {
		queue = &q.waiting.urgent
	}
	queue.push(e, q.tenantsOf(e)...)
	q.wakeUp.Signal()
}

// tenantsOf returns the tenants whose slots the key's pass needs. In the queue, they take turns in this order.
func (q *Queue[T]) tenantsOf(e *queuedKey[T]) []tenant {
	consumer := tenant{consumer: e.key.Cluster}
	if e.lane == noLane {
		return []tenant{consumer}
	}
	return []tenant{{background: true, export: e.key.Export}, {lane: e.lane, export: e.key.Export}, {background: true, consumer: e.key.Cluster}, consumer}
}

// Get waits for a key, and says what asked for its pass. Done has to be called afterwards. ok is false after ShutDown.
func (q *Queue[T]) Get() (key v1alpha1.InstanceKey, why T, ok bool) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	for !q.closed {
		if e := q.next(); e != nil {
			q.wakeUp.Signal() // another worker may find a key, too
			why, e.trigger = *e.trigger, nil
			return e.key, why, true
		}
		q.wakeUp.Wait()
	}
	return key, why, false
}

// next takes the next key whose tenants have free slots; nil if there is none. The mutex is held.
func (q *Queue[T]) next() *queuedKey[T] {
	e, ok := q.waiting.pop(eventsPerBackground, q.hasSlot)
	if !ok {
		return nil
	}
	e.tenants = q.tenantsOf(e)
	for _, tenant := range e.tenants {
		q.running[tenant]++
	}
	e.waits = false
	q.progress = time.Now()
	queueDepth.Dec()
	queueDuration.Observe(time.Since(e.since).Seconds())
	return e
}

// hasSlot says whether a pass of the tenant may begin.
func (q *Queue[T]) hasSlot(t tenant) bool {
	limit := q.slots.Consumer
	switch {
	case t.lane != noLane:
		return true
	case t.background && t.consumer == "":
		limit = q.slots.ExportInBackground
	case t.background:
		limit = q.slots.ConsumerInBackground
	}
	return q.running[t] < limit
}

// Done says that the worker is done with a key. The worker has to ask for the next one: a slot is free.
func (q *Queue[T]) Done(key v1alpha1.InstanceKey) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	e := q.entries[key]
	for _, tenant := range e.tenants {
		if q.running[tenant]--; q.running[tenant] == 0 {
			delete(q.running, tenant)
		}
	}
	e.tenants = nil
	q.progress = time.Now()
	switch {
	case e.trigger != nil:
		q.enqueue(e)
	case e.delayed == nil:
		delete(q.entries, key)
	}
}

// IsIdle says whether no key waits and no worker has one.
func (q *Queue[T]) IsIdle() bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.waiting.Len() == 0 && len(q.running) == 0
}

// OldestWait is how long the key has waited that has waited the longest; 0 if none waits.
func (q *Queue[T]) OldestWait() time.Duration {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	longest := time.Duration(0)
	for _, e := range q.entries {
		if e.waits {
			longest = max(longest, time.Since(e.since))
		}
	}
	return longest
}

// LastProgress is when a pass last began or ended.
func (q *Queue[T]) LastProgress() time.Time {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.progress
}

// ShutDown ends all waiting.
func (q *Queue[T]) ShutDown() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.closed = true
	for _, e := range q.entries {
		e.stopTimer()
	}
	q.wakeUp.Broadcast()
}
