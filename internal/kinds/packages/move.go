package packages

import (
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// move is a change of the workspace's versions that one Package asks for, with what it forces on the others.
type move struct {
	target versions
	// demands are those of the Packages that move, the one that asks first. The target always meets them.
	demands []demand
	// blockers are the Packages that neither suit the target nor can be moved.
	blockers []blocker
}

type blocker struct {
	*v1alpha1.Package
	why error
}

// alternatives returns other versions that a Package could have, the best first.
type alternatives func(*v1alpha1.Package, *move) [][]v1alpha1.PinnedPackage

// plan moves p to the pins of a revision, which suit its spec. Other Packages move only if they have to, and only as their specs allow.
func (w *workspace) plan(p *v1alpha1.Package, asked v1alpha1.PendingRevision, of alternatives) *move {
	installed, others := w.installed(), without(w.active(), p)
	m := &move{target: installed.with(asked.Packages), demands: []demand{exactDemandOf(p, asked.Packages)}}
	for {
		next := m.unsuited(others)
		if next == nil {
			return m
		}
		others = without(others, next.Package)
		take := func(pins []v1alpha1.PinnedPackage) bool { return m.take(next.Package, pins) }
		var options [][]v1alpha1.PinnedPackage
		pending := next.Status.Pending
		mayChoose := pending == nil || isSameUser(pending.Author, asked.Author) // a pending revision is installed with its author's rights
		if pending != nil && mayChoose {
			options = append(options, pendingPins(next.Package, m.target))
		}
		if pending != nil {
			options = append(options, pendingPins(next.Package, installed))
		}
		isMoved := slices.ContainsFunc(options, take) || mayChoose && slices.ContainsFunc(slices.DeleteFunc(of(next.Package, m), next.isDowngrade), take)
		if !isMoved {
			m.blockers = append(m.blockers, *next)
		}
	}
}

// pendingMove is the move to a pending revision. It needs no registry.
func (w *workspace) pendingMove(p *v1alpha1.Package) *move {
	asked := *p.Status.Pending
	asked.Packages = pendingPins(p, w.installed())
	return w.plan(p, asked, func(*v1alpha1.Package, *move) [][]v1alpha1.PinnedPackage { return nil })
}

// pendingPins replaces dependencies by the preferred versions where those suit, so that a long wait undoes no later upgrade. A rollback,
// which has a cause, means exactly its versions.
func pendingPins(p *v1alpha1.Package, preferred versions) []v1alpha1.PinnedPackage {
	pins := p.Status.Pending.Packages
	if p.Status.Pending.Cause != "" {
		return pins
	}
	for _, pin := range pins[:len(pins)-1] {
		if other, exists := preferred[pin.Name]; exists {
			tried := preferred.with(pins)
			tried[pin.Name] = other
			if met, err := tried.meet(demandOf(p)); err == nil {
				pins = met
			}
		}
	}
	return pins
}

func (m *move) unsuited(packages []*v1alpha1.Package) *blocker {
	for _, p := range packages {
		if _, err := m.target.pinsOf(p); err != nil {
			return &blocker{p, err}
		}
	}
	return nil
}

// take moves a Package to the pins, if they suit its spec and all that move already.
func (m *move) take(p *v1alpha1.Package, pins []v1alpha1.PinnedPackage) bool {
	target, demands := m.target.with(pins), append(slices.Clip(m.demands), demandOf(p))
	if !target.meets(demands...) {
		return false
	}
	m.target, m.demands = target, demands
	return true
}

// pins are those of the Package that asks.
func (m *move) pins() []v1alpha1.PinnedPackage {
	pins, _ := m.target.meet(m.demands[0]) // see demands
	return pins
}

func (b blocker) isDowngrade(pins []v1alpha1.PinnedPackage) bool {
	return isLower(rootOf(pins), b.Status.Current().Root())
}

func (m *move) blockerNames() (names []string) {
	for _, b := range m.blockers {
		names = append(names, b.Name)
	}
	return names
}

// describeWait is for a move with blockers.
func (m *move) describeWait() string {
	root := rootOf(m.pins())
	return fmt.Sprintf("%s %s waits until you also change or delete package/%s: %v", root.Name, root.Version, strings.Join(m.blockerNames(), ", package/"), m.blockers[0].why)
}
