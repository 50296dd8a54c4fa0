package agent

import (
	"hash/maphash"
	"slices"
	"strconv"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
)

const (
	// backstop is when an instance is read again at the latest, in case an event was lost. Jitter takes up to half of it off.
	backstop = 10 * time.Minute
	// patientRetry is for what a person has to repair, without an event that tells of it: a right, a quota, a conflict.
	patientRetry = 30 * time.Second
	// Other failures are retried after firstRetry, and then twice as late each time, up to lastRetry.
	firstRetry, lastRetry = 100 * time.Millisecond, time.Minute
)

// queue decides when an instance gets a pass. It skips events of versions that the last pass has read or written: a create would
// otherwise be followed by a second pass, and a rejection by an endless row of them.
type queue struct {
	api  string
	keys *fairqueue.Workqueue[instance.Key]

	mu      sync.Mutex
	entries map[instance.Key]*entry
	// parents has the instance whose last pass has read a nested instance, by the UID of that.
	parents map[types.UID]instance.Key
}

// entry is all that the agent keeps of an instance.
type entry struct {
	// seen by the last pass, and announced by events since it began.
	seen, announced []version
	due             time.Time
	failures        int
	// result is that of the last pass; empty before the first.
	result string
	memory instance.Memory
	// nested are its keys in parents.
	nested []types.UID
	// escaped goes into memory when the next pass begins.
	escaped *unstructured.Unstructured
}

// version is one state of one object.
type version struct{ object, resourceVersion uint64 }

var objectSeed = maphash.MakeSeed()

func versionAt(side instance.Side, object metav1.Object) version {
	number, _ := strconv.ParseUint(object.GetResourceVersion(), 10, 64) // 0 is never taken as seen
	return version{maphash.String(objectSeed, string(side)+string(object.GetUID())), number}
}

// withVersion keeps one version of each object: the last.
func withVersion(versions []version, next version) []version {
	return append(slices.DeleteFunc(versions, func(known version) bool { return known.object == next.object }), next)
}

func (e *entry) hasNews() bool {
	return slices.ContainsFunc(e.announced, func(event version) bool {
		return event.resourceVersion == 0 || !slices.ContainsFunc(e.seen, func(seen version) bool {
			return seen.object == event.object && seen.resourceVersion >= event.resourceVersion
		})
	})
}

func newQueue(api string) *queue {
	keys := fairqueue.NewWorkqueue(fairqueue.Config[instance.Key]{TenantOf: func(key instance.Key) string { return key.Namespace }, UrgentInARow: workers})
	return &queue{api: api, keys: keys, entries: map[instance.Key]*entry{}, parents: map[types.UID]instance.Key{}}
}

// addLater asks for the first pass of an instance that exists at the start. All other passes are urgent, so that a new instance needn't wait
// for thousands of old ones.
func (q *queue) addLater(key instance.Key) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entries[key] = &entry{}
	q.keys.Add(key)
}

// add announces a change of an instance in the cluster.
func (q *queue) add(key instance.Key, side instance.Side, changed metav1.Object) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entryOf(key)
	q.announce(key, side, changed)
}

func (q *queue) entryOf(key instance.Key) *entry {
	if q.entries[key] == nil {
		q.entries[key] = &entry{}
	}
	return q.entries[key]
}

// noteDeletion keeps the last state of an instance that has escaped the finalizer, for the next pass.
func (q *queue) noteDeletion(last metav1.Object) {
	if escaped := instance.Escaped(last); escaped != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.entryOf(keyOf(last)).escaped = escaped
	}
}

// addKnown announces a change of an object that belongs to an instance, if the cluster has that instance.
func (q *queue) addKnown(key instance.Key, side instance.Side, changed metav1.Object) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.announce(key, side, changed)
}

// setParent is called during a pass, and holds until the next one.
func (q *queue) setParent(nested types.UID, key instance.Key) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.parents[nested] = key
	q.entries[key].nested = append(q.entries[key].nested, nested)
}

// addParent announces a change of a nested instance, or of one of its children.
func (q *queue) addParent(nested types.UID, changed metav1.Object) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if key, isKnown := q.parents[nested]; isKnown {
		q.announce(key, instance.InWorkspace, changed)
	}
}

// addNeighbours announces a change of an object in the cluster to all instances of its namespace.
func (q *queue) addNeighbours(changed metav1.Object) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for key := range q.entries {
		if key.Namespace == changed.GetNamespace() {
			q.announce(key, instance.InCluster, changed)
		}
	}
}

func (q *queue) announce(key instance.Key, side instance.Side, changed metav1.Object) {
	if e := q.entries[key]; e != nil {
		e.announced = withVersion(e.announced, versionAt(side, changed))
		q.keys.SetUrgent(key, true)
		q.keys.Add(key)
	}
}

// work waits for a key, and makes a pass if there is a reason for one. It returns false once the queue is shut down.
func (q *queue) work(pass func(instance.Key, *instance.Memory, instance.Observer) instance.Outcome) bool {
	key, isShutDown := q.keys.Get()
	if isShutDown {
		return false
	}
	defer q.keys.Done(key)
	if e := q.begin(key); e != nil {
		q.end(key, e, pass(key, &e.memory, func(side instance.Side, object *unstructured.Unstructured) {
			q.mu.Lock()
			defer q.mu.Unlock()
			e.seen = withVersion(e.seen, versionAt(side, object))
		}))
	}
	return true
}

// begin returns nil if no pass is needed.
func (q *queue) begin(key instance.Key) *entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.entries[key]
	if e == nil {
		return nil
	}
	hasNews := e.hasNews()
	e.announced = nil
	if remaining := time.Until(e.due); !hasNews && remaining > 0 {
		q.keys.AddAfter(key, remaining) // the queue keeps only the earliest time of a key, which may have been this one
		return nil
	}
	for _, nested := range e.nested {
		if q.parents[nested] == key {
			delete(q.parents, nested)
		}
	}
	if e.seen, e.nested = nil, nil; e.escaped != nil {
		e.memory.Escaped, e.escaped = e.escaped, nil
	}
	return e
}

func (q *queue) end(key instance.Key, e *entry, outcome instance.Outcome) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if outcome.Gone && len(e.announced) == 0 && e.escaped == nil {
		q.setResult(e, "")
		q.keys.SetUrgent(key, false)
		delete(q.entries, key)
		return
	}
	if !outcome.Outdated {
		q.setResult(e, resultOf(outcome))
	}
	if e.failures++; !outcome.Outdated && !outcome.Problem.Exists() {
		e.failures = 0
	}
	delay := retryAfter(outcome, e.failures)
	e.due = time.Now().Add(delay)
	q.keys.SetUrgent(key, true)
	q.keys.AddAfter(key, delay)
}

// retryAfter is the time until the next pass. failures counts this pass.
func retryAfter(outcome instance.Outcome, failures int) time.Duration {
	if outcome.Gone || outcome.Outdated && failures == 1 {
		return 0
	}
	switch outcome.Problem.Reason {
	case api.ReasonForbidden, api.ReasonOwnedByAnother, api.ReasonForeignObjectExists:
		return patientRetry
	case api.ReasonNeedsConfirmation: // an edit ends it
		return wait.Jitter(backstop/2, 1)
	case api.ReasonNotBound, api.ReasonNotConnected, api.ReasonNotServed: // their end starts a new session
		return wait.Jitter(backstop/2, 1)
	}
	if failures == 0 {
		return wait.Jitter(backstop/2, 1)
	}
	const mostDoublings = 16
	return min(firstRetry<<min(failures-1, mostDoublings), lastRetry)
}

func (q *queue) setResult(e *entry, result string) {
	if e.result != "" {
		instances.WithLabelValues(q.api, e.result).Dec()
	}
	if e.result = result; result != "" {
		instances.WithLabelValues(q.api, result).Inc()
	}
}

// forgetAll takes the instances out of the metrics.
func (q *queue) forgetAll() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range q.entries {
		q.setResult(e, "")
	}
}
