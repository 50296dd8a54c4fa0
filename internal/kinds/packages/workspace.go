package packages

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// workspace has the Packages of one, each with the revision that follows from those of all. A request stores only its own Package, so
// the others may lack that revision until the next pass. Admission and the controller derive the same.
type workspace struct {
	stored []*v1alpha1.Package
	// packages are copies of the stored ones.
	packages  []*v1alpha1.Package
	conflicts map[string]error
}

func workspaceOf(stored []*v1alpha1.Package) *workspace {
	w := &workspace{stored: stored}
	for _, p := range stored {
		w.packages = append(w.packages, p.DeepCopy())
	}
	w.advance()
	return w
}

// advance lets all Packages follow the latest revision, and ends the wait of those whose pending revision fits now.
func (w *workspace) advance() {
	var chosen versions
	chosen, w.conflicts = settle(w.packages)
	for _, p := range w.active() {
		chosen.follow(p)
	}
	for _, p := range w.active() {
		if pending := p.Status.Pending; pending != nil {
			if m := w.pendingMove(p); len(m.blockers) == 0 {
				w.commit(p, pending, m)
				return
			}
		}
	}
}

// commit gives p, which is one of the packages, the revision for a move without blockers.
func (w *workspace) commit(p *v1alpha1.Package, asked *v1alpha1.PendingRevision, m *move) {
	next := v1alpha1.PackageRevision{Cause: asked.Cause, Consents: asked.Consents, Packages: m.pins()}
	for _, other := range w.packages {
		if current := other.Status.Current(); current != nil {
			next.Sequence = max(next.Sequence, current.Sequence+1)
		}
	}
	for _, other := range without(w.active(), p) {
		pins, _ := m.target.pinsOf(other) // it is no blocker
		w.addForOther(&next, other, pins)
	}
	p.Status.Author, p.Status.Pending = asked.Author, nil
	addRevision(&p.Status, next)
	w.advance()
}

// carry completes a revision that was derived, so that it suits the other Packages as they are stored.
func (w *workspace) carry(p *v1alpha1.Package) {
	for _, other := range without(w.active(), p) {
		if other.Status.Current().Sequence <= p.Status.Current().Sequence {
			w.addForOther(p.Status.Current(), other, currentPins(other))
		}
	}
}

// addForOther adds the pins that another Package needs and has not stored.
func (w *workspace) addForOther(revision *v1alpha1.PackageRevision, other *v1alpha1.Package, pins []v1alpha1.PinnedPackage) {
	for _, pin := range pins {
		if !hasPin(currentPins(named(w.stored, other.Name)), pin) && !hasPin(revision.Packages, pin) && !hasPin(revision.ForOthers, pin) {
			revision.ForOthers = append(revision.ForOthers, pin)
		}
	}
}

// active are the Packages whose revisions count.
func (w *workspace) active() []*v1alpha1.Package {
	return slices.DeleteFunc(slices.Clone(w.packages), func(p *v1alpha1.Package) bool {
		return p.DeletionTimestamp != nil || p.Status.Current() == nil || w.conflicts[p.Name] != nil
	})
}

// pins has each package of the workspace, once for each Package that needs it.
func (w *workspace) pins() (pins []v1alpha1.PinnedPackage) {
	for _, p := range w.active() {
		pins = append(pins, currentPins(p)...)
	}
	return pins
}

func (w *workspace) installed() versions { return versions{}.with(w.pins()) }

func named(all []*v1alpha1.Package, name string) *v1alpha1.Package {
	if i := slices.IndexFunc(all, func(p *v1alpha1.Package) bool { return p.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

func without(all []*v1alpha1.Package, p *v1alpha1.Package) []*v1alpha1.Package {
	return slices.DeleteFunc(slices.Clone(all), func(other *v1alpha1.Package) bool { return other.Name == p.Name })
}
