package histories

import (
	"context"
	"maps"

	"go.opendefense.cloud/krop/test/histories/judge"
)

const (
	// maxRounds is about twice what the deletion of a nested instance takes.
	maxRounds = 12
	// maxTransitions bounds the memory of one shape. Beyond it, all are forgotten.
	maxTransitions = 40000
)

// state is all that outlives an event. It is never changed.
type state struct {
	objects     objects
	offer       *offer
	fingerprint uint64
	view        judge.View
	// stale are the outdated objects in the cache.
	stale objects
}

// transition is what an action has led to.
type transition struct {
	// answer is that of the request, and retried the error of the last round.
	answer, retried error
	warnings        string
	began           objects
	writes          []write
	after           *state
	restless        bool
}

type transitionKey struct {
	from   uint64
	action string
	lags   bool
}

// graph runs each action once in each state, however many histories lead there.
type graph struct {
	world       *world
	states      map[uint64]*state
	entries     map[uint64]entry
	transitions map[transitionKey]*transition
	// settled are the states in which a round writes nothing.
	settled map[uint64]bool
	runs    int
}

func newGraph(w *world) *graph {
	g := &graph{world: w, settled: map[uint64]bool{}}
	g.forget()
	return g
}

func (g *graph) forget() {
	g.states, g.entries, g.transitions = map[uint64]*state{}, map[uint64]entry{}, map[transitionKey]*transition{}
}

// stateAfter returns the state that some writes lead to.
func (g *graph) stateAfter(began objects, writes []write, offered *offer) *state {
	all := maps.Clone(began)
	for _, w := range writes {
		all[w.key] = w.entry
	}
	fingerprint := fingerprintOfState(all, offered)
	if g.states[fingerprint] == nil {
		view := viewOf(all, offered.edition)
		if g.world.shape.isOutside {
			view.Outside = outsideOf(all, offered)
		}
		g.states[fingerprint] = &state{objects: all, offer: offered, fingerprint: fingerprint, view: view}
	}
	return g.states[fingerprint]
}

// run starts krop in a state, does the action, and lets krop finish its work.
func (g *graph) run(from *state, a *action, beginsLag bool) *transition {
	if a.delivers || a.endsProcess() {
		from, beginsLag = from.withStale(a.undelivered), false
	}
	id, w := transitionKey{from.fingerprint, a.id, beginsLag || from.view.Lagging}, g.world
	if known := g.transitions[id]; known != nil {
		return known
	}
	if len(g.transitions) >= maxTransitions {
		g.forget()
	}
	g.runs++
	if id.lags {
		watching, stop := context.WithCancel(w.ctx)
		defer stop()
		w.openCache(watching, from.objects, from.stale)
		// If only children are stale, krop hears of the profile. Otherwise it would never prune a stale child for it.
		if a.changesProfile && from.view.Lagging && from.stale[profileKey].object == nil {
			w.cache.deliverProfile(from.objects[profileKey].object)
		}
	}
	w.start(from.objects, from.offer)
	t := &transition{answer: a.do(w)}
	t.warnings = w.warnings.lines
	var stale objects
	if id.lags {
		t.restless, t.retried = w.settleLagging()
		stale = w.cache.stale(w.memory.objects)
		w.cache = laggingCache{}
	}
	if len(stale) == 0 && !t.restless {
		t.restless, t.retried = g.settle()
	}
	t.began, t.writes = w.began, w.memory.log
	sortWrites(t.writes)
	g.shareEntries(t.writes)
	t.after = g.stateAfter(t.began, t.writes, w.offer)
	if len(stale) > 0 {
		t.after = t.after.withStale(stale)
	}
	g.transitions[id] = t
	return t
}

func (g *graph) settle() (restless bool, retried error) {
	w := g.world
	for range maxRounds {
		fingerprint, written := fingerprintOfState(w.memory.objects, w.offer), len(w.memory.log)
		if g.settled[fingerprint] {
			return false, retried
		}
		retried = w.round()
		if len(w.memory.log) == written {
			g.settled[fingerprint] = true
		}
	}
	return true, retried
}

// shareEntries saves memory: most writes have been made in another state before.
func (g *graph) shareEntries(writes []write) {
	for i, w := range writes {
		if known, ok := g.entries[w.entry.fingerprint]; ok {
			writes[i].entry = known
		} else {
			g.entries[w.entry.fingerprint] = w.entry
		}
	}
}

// crashPoints are the numbers of writes after which krop has more to write.
func (t *transition) crashPoints() (points []int) {
	for i := 1; i < len(t.writes); i++ {
		if t.writes[i].verb != byOthers {
			points = append(points, i)
		}
	}
	return points
}
