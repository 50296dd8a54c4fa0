package histories

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// verdict concludes a history, and returns its violations.
func (g *graph) verdict(p *position) (end *position, _ []judge.Violation) {
	end = g.conclude(p)
	switch {
	case len(end.violations) > 0, end.history.has(incomparable):
		return end, end.violations
	case g.losesMoreThanWithout(delay, end):
		return end, []judge.Violation{judge.DelayDeleted}
	case g.losesMoreThanWithout(safeguard, end):
		return end, []judge.Violation{judge.GuardDeleted}
	default:
		return end, nil
	}
}

// losesMoreThanWithout compares a history with the one that lacks some events. Crashes and lags are delays. Both must accept the same requests.
func (g *graph) losesMoreThanWithout(omitted trait, end *position) bool {
	lost, path := end.lost(), end.path()
	if len(lost) == 0 {
		return false
	}
	plain := path[0]
	for _, p := range path[1:] {
		if omitted != delay && p.move.crashAfter > 0 { // the other history has other writes to crash between
			return false
		}
		if p.move.event.traits&omitted != 0 || p.transition.answer != nil {
			continue
		}
		same := p.move
		if omitted == delay {
			same = move{event: p.move.event}
		}
		plain = g.next(plain, same)
		if plain == nil || plain.transition.answer != nil {
			return false
		}
	}
	for uid, data := range g.conclude(plain).view.Data {
		// krop spares dropped data if a revision arrives with the drop. A protected instance skips that revision.
		isSpared := omitted == safeguard && data.Orphan && end.judge.IsDropped(uid)
		if lost.Has(uid) && !isSpared {
			return true
		}
	}
	return false
}

// lost has the UIDs of the data that the history has deleted. It leaves out what the provider has named in an edit: krop may also
// spare that, if it is an orphan by then.
func (p *position) lost() sets.Set[string] {
	lost := sets.New[string]()
	for ; p.previous != nil; p = p.previous {
		for uid, data := range p.previous.view.Data {
			if _, exists := p.view.Data[uid]; !exists && p.judge.Counts(data) && !p.judge.HasConsent(uid) {
				lost.Insert(uid)
			}
		}
	}
	return lost
}
