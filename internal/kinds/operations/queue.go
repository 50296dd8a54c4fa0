package operations

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// queue decides when a run may begin for an instance or a watched object. A run over all instances is in the line of each, and leaves
// them one by one, so that an instance only waits for its own runs. Dry runs are in no line. Safe for concurrent use.
type queue struct {
	// wake tells the follower that a run or a trigger may go on, and changed tells the runs over all instances.
	wake    func()
	changed concurrent.Signal

	mutex   sync.Mutex
	issued  int
	tickets map[string]*ticket
	// batches and singles are indexes of the tickets.
	batches []*ticket
	singles map[types.UID][]*ticket
}

// ticket is the place of an unfinished run.
type ticket struct {
	number  int
	trigger v1alpha1.RunTrigger
	subject types.UID
	// rest has what the run has not finished with. While it is nil, that may be anything, and hadBegun speaks for all of it.
	rest     map[types.UID]*turn
	hadBegun bool
	// hasStartedAll says that each part of a run over all instances has begun, or waits for another run.
	hasStartedAll bool
}

type turn struct {
	instance v1alpha1.RunObject
	hasBegun bool
}

// update takes the unfinished runs, oldest first. Those that it knows keep their places.
func (q *queue) update(op *compiled, runs []*v1alpha1.OperationRun) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	defer q.changed.Broadcast()
	before := q.tickets
	q.tickets, q.batches, q.singles = map[string]*ticket{}, nil, map[types.UID][]*ticket{}
	for _, run := range runs {
		if run.Spec.DryRun {
			continue
		}
		t := before[run.Name]
		if t == nil {
			q.issued++
			t = &ticket{number: q.issued, trigger: run.Spec.Trigger, subject: subjectOf(run), hadBegun: run.Status.State == v1alpha1.RunRunning}
		}
		if q.tickets[run.Name] = t; op.isBatch(run) {
			q.batches = append(q.batches, t)
		} else {
			q.singles[t.subject] = append(q.singles[t.subject], t)
		}
	}
}

// needs says whether the run has yet to finish with a subject, and whether it has begun with it.
func (t *ticket) needs(subject types.UID) (needs, hasBegun bool) {
	if t.rest == nil {
		return true, t.hadBegun
	}
	return t.rest[subject] != nil, t.rest[subject] != nil && t.rest[subject].hasBegun
}

// begin says whether a run may work on a subject: it has begun already, or fewer than so many others have begun or are ahead of it.
func (q *queue) begin(run string, subject types.UID, most int) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	own := q.tickets[run]
	if own == nil {
		return true
	}
	if _, hasBegun := own.needs(subject); hasBegun {
		return true
	}
	for _, other := range slices.Concat(q.batches, q.singles[subject]) {
		if needs, hasBegun := other.needs(subject); hasBegun || needs && other.number < own.number {
			most--
		}
	}
	if part := own.rest[subject]; part != nil {
		part.hasBegun = most > 0
	} else {
		own.hadBegun = most > 0
	}
	return most > 0
}

// isSuperseded says whether the trigger of a run has started a later one for an instance. As with a CronJob, only the last one waits.
func (q *queue) isSuperseded(run string, instance types.UID) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	own := q.tickets[run]
	return own != nil && own.trigger != v1alpha1.TriggerRequest && slices.ContainsFunc(q.batches, func(other *ticket) bool {
		return other.number > own.number && other.trigger == own.trigger && other.subject == own.subject && other.rest[instance] != nil
	})
}

// holdsBack says whether a new run for a subject would be of no use yet, if runs exclude each other.
func (q *queue) holdsBack(subject types.UID) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return len(q.singles[subject]) > 0 || slices.ContainsFunc(q.batches, func(t *ticket) bool { return t.subject == subject && !t.hasStartedAll })
}

// list says which parts a run over all instances has.
func (q *queue) list(run string, parts []*storedRun) {
	q.edit(run, func(t *ticket) bool {
		t.rest = make(map[types.UID]*turn, len(parts))
		for _, part := range parts {
			if !part.Status.State.IsFinished() {
				t.rest[part.Spec.Instance.UID] = &turn{instance: *part.Spec.Instance, hasBegun: part.object != nil}
			}
		}
		return true
	})
}

// leave says that a run over all instances has finished with one.
func (q *queue) leave(run string, instance types.UID) {
	q.edit(run, func(t *ticket) bool {
		delete(t.rest, instance)
		return len(q.singles[instance]) > 0
	})
}

func (q *queue) markStarted(run string) {
	q.edit(run, func(t *ticket) bool {
		t.hasStartedAll = true
		return true
	})
}

func (q *queue) edit(run string, change func(*ticket) (needsPass bool)) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if t := q.tickets[run]; t != nil && change(t) {
		q.wake()
	}
	q.changed.Broadcast()
}

// describeRest continues a sentence about a run over all instances. It is empty for others.
func (q *queue) describeRest(run string) string {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	var active []string
	for _, part := range cmp.Or(q.tickets[run], &ticket{}).rest {
		if part.hasBegun {
			active = append(active, describe(part.instance))
		}
	}
	if len(active) == 0 {
		return ""
	}
	return fmt.Sprintf(": it waits for %s, such as %s", v1alpha1.Count(len(active), "instance"), slices.Min(active))
}
