package rollout_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var eventsPerHistory = flag.Int("events", 3, "how many events follow the first edit in each history of a rollout")

// aWhile is longer than an instance must stay ready, and much shorter than a step may take.
const aWhile = 70 * time.Second

type event struct {
	name   string
	happen func(*world) (applies bool)
}

// toMembers happens to so many of the instances that fit.
func toMembers(name string, most int, fits func(*world, *member) bool, change func(*member)) event {
	return event{name, func(w *world) bool {
		count := 0
		for i := range w.members {
			if m := &w.members[i]; count < most && !m.isGone && fits(w, m) {
				change(m)
				count++
			}
		}
		return count > 0
	}}
}

func publishing(name string, c content) event {
	return event{name, func(w *world) bool { w.revisions += string(c); return true }}
}

func waiting(d time.Duration) event {
	return event{d.String() + " pass", func(w *world) bool { w.wait(d); return true }}
}

func isMoved(w *world, m *member) bool {
	return !m.isSkipped && m.Composition.GraphRevision == w.newest()
}
func isQueued(w *world, m *member) bool  { return !m.isSkipped && !isMoved(w, m) }
func isSkipped(_ *world, m *member) bool { return m.isSkipped }

var (
	goodEdit, badEdit = publishing("a good edit", good), publishing("a bad edit", bad)

	allReturn  = toMembers("all return", 5, isSkipped, func(m *member) { m.setSkipped(false) })
	allRecover = toMembers("all recover", 5, func(_ *world, m *member) bool { return m.isDown }, func(m *member) { m.isDown = false })

	events = []event{
		goodEdit, badEdit, publishing("a rollback", original), waiting(aWhile), waiting(11 * time.Minute), allReturn, allRecover,
		toMembers("one returns", 1, isSkipped, func(m *member) { m.setSkipped(false) }),
		toMembers("a moved one is skipped", 1, isMoved, func(m *member) { m.setSkipped(true) }),
		toMembers("the queued ones are skipped", 5, isQueued, func(m *member) { m.setSkipped(true) }),
		toMembers("a moved one breaks", 1, isMoved, func(m *member) { m.isDown = true }),
		toMembers("two queued ones break", 2, isQueued, func(m *member) { m.isDown = true }),
		toMembers("a moved one goes", 1, isMoved, func(m *member) { m.isGone = true }),
		toMembers("the queued ones go", 5, isQueued, func(m *member) { m.isGone = true }),
	}
)

func (w *world) after(e event) (next *world, applies bool) {
	next = new(*w)
	applies = e.happen(next)
	if applies {
		next.history += ", " + e.name
		next.settle()
	}
	return next, applies
}

// spread says whether a bad revision has got beyond its first step. Another instance may replace one that has left the rollout.
func (w *world) spread() string {
	seen := map[int64]bool{}
	for _, m := range w.members {
		if m.isGone || m.brokenBy == 0 {
			continue
		}
		if seen[m.brokenBy] {
			return fmt.Sprintf("revision %d has broken more than one instance", m.brokenBy)
		}
		seen[m.brokenBy] = true
	}
	return ""
}

// runOut waits until the rollout ends, for as long as five steps can take.
func (w *world) runOut() {
	for i := 0; i < 2*len(w.members) && w.state.State == v1alpha1.RolloutProgressing; i++ {
		w.wait(aWhile)
		w.settle()
	}
}

// judge ends a history: all instances recover, and then the skipped ones return. It returns what is wrong.
func (w *world) judge() string {
	if problem := w.spread(); problem != "" {
		return problem
	}
	end, _ := w.after(allRecover)
	if w.contentOf(w.newest()) == bad {
		end, _ = end.after(allReturn)
		end, _ = end.after(waiting(aWhile))
		return end.spread()
	}
	end.runOut()
	without := end.state
	end, _ = end.after(allReturn)
	end.runOut()
	// A rollout can't tell why an instance fails after its move.
	if end.state.State == v1alpha1.RolloutStopped && strings.Contains(w.history, "break") {
		return end.spread()
	}
	if without.State != v1alpha1.RolloutComplete || end.state.CompletedRevision != w.newest() {
		return fmt.Sprintf("a good revision does not finish: %s, and after the return: %s", without.Message, end.state.Message)
	}
	for _, m := range end.members {
		if !m.isGone && m.Composition.GraphRevision != w.newest() {
			return m.Name + " never gets the good revision"
		}
	}
	return end.spread()
}

func (w *world) explore(depth int, visit func(*world)) {
	visit(w)
	if depth == 0 {
		return
	}
	for _, e := range events {
		if next, applies := w.after(e); applies {
			next.explore(depth-1, visit)
		}
	}
}

func TestInAllHistoriesABadRevisionStaysInItsFirstStepAndAGoodOneFinishes(t *testing.T) {
	var histories, failed int
	visit := func(w *world) {
		histories++
		if problem := w.judge(); problem != "" {
			failed++
			if failed <= 5 {
				t.Errorf("%s: %s", w.history, problem)
			}
		}
	}
	// Each instance starts ready, skipped or down.
	for _, start := range []string{"rrrrr", "sssss", "sssrr", "sdsds"} {
		w := newWorld()
		w.history = start
		for i, is := range start {
			w.members[i].setSkipped(is == 's')
			w.members[i].isDown = is == 'd'
		}
		for _, edit := range []event{badEdit, goodEdit} {
			edited, _ := w.after(edit)
			edited.explore(*eventsPerHistory, visit)
		}
	}
	t.Logf("%d of %d histories fail", failed, histories)
}
