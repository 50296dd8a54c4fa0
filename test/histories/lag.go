package histories

import (
	"maps"
	"slices"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// A lag begins with a move such as ready~, and lasts for as long as the cache has stale objects. Only these are part of the state: it makes
// no difference whether krop reads the others from the cache or from their planes.

// withStale returns the same state with other stale objects.
func (s *state) withStale(stale objects) *state {
	next := *s
	next.stale, next.view.Lagging = stale, len(stale) > 0
	next.fingerprint = fingerprintOfState(s.objects, s.offer)
	for _, e := range stale {
		next.fingerprint += fingerprintOf(e.fingerprint) // hashed again, to tell it from a present object
	}
	return &next
}

// canLag says whether the last move could have begun a lag: it has changes that krop only learns of by a watch.
func (g *graph) canLag(p *position) bool {
	if g.world.shape.isOutside { // cache.go has no watches for their kinds
		return false
	}
	isNews := func(w write) bool { return w.verb == byOthers || w.key.resource == vaults }
	return !p.previous.view.Lagging && slices.ContainsFunc(p.writes, isNews)
}

// endsProcess says whether krop is stopped for the action, and so loses its cache.
func (a *action) endsProcess() bool {
	return a.request == judge.Restore || a.request == judge.ApplyToEmptyStorage
}

// catchUp delivers all events.
func catchUp(p *position) *action {
	if !p.view.Lagging {
		return nil
	}
	return deliveringAllBut(nil)
}

// catchUpOnData leaves only the watch of applications behind. The cache then shows objects together that never existed together.
func catchUpOnData(p *position) *action {
	left := maps.Clone(p.stale)
	maps.DeleteFunc(left, func(at key, _ entry) bool { return at.resource != applications })
	if len(left) == 0 || len(left) == len(p.stale) {
		return nil
	}
	return deliveringAllBut(left)
}

func deliveringAllBut(left objects) *action {
	a := restart
	a.delivers, a.undelivered = true, left
	return &a
}

// settleLagging can't use the settled states, since a round that writes nothing may change the cache. It retries one that has failed.
func (w *world) settleLagging() (restless bool, retried error) {
	wasQuiet := false
	for range 2 * maxRounds {
		written := len(w.memory.log)
		retried = w.round()
		isQuiet := len(w.memory.log) == written
		needsRetry := retried != nil && !wasQuiet
		if isQuiet && !needsRetry {
			return false, retried
		}
		wasQuiet = isQuiet
	}
	return true, retried
}
