package packages

import (
	"cmp"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// versions has the one version of each package in a workspace, by name. It is derived from the current revisions of its Packages, so
// there is no lock object that could break.
type versions map[string]choice

type choice struct {
	v1alpha1.PinnedPackage
	// sources are all in which krop has found this digest.
	sources []string
	by      origin
}

// origin is the revision that has chosen a version.
type origin struct {
	title    string
	sequence int64
	author   *v1alpha1.PackageAuthor
}

func (v versions) set(pins []v1alpha1.PinnedPackage, by origin) {
	for _, pin := range pins {
		next := choice{pin, []string{pin.Source}, by}
		if before := v[pin.Name]; before.Digest == pin.Digest {
			next.SignedBy, next.sources = union(pin.SignedBy, before.SignedBy), union(next.sources, before.sources)
			next.by = before.by // to keep a version is not to choose it
		}
		v[pin.Name] = next
	}
}

// with returns a copy in which the pins replace other versions.
func (v versions) with(pins []v1alpha1.PinnedPackage) versions {
	next := maps.Clone(v)
	next.set(pins, origin{})
	return next
}

// settle derives the versions of a workspace: the latest revision wins. Admission makes sure that they suit all Packages, unless two
// replicas admit at the same time. Then the later Package has a conflict, and chooses nothing.
func settle(packages []*v1alpha1.Package) (_ versions, conflicts map[string]error) {
	packages = slices.DeleteFunc(slices.Clone(packages), func(p *v1alpha1.Package) bool { return p.DeletionTimestamp != nil || p.Status.Current() == nil })
	slices.SortFunc(packages, func(a, b *v1alpha1.Package) int {
		return cmp.Or(cmp.Compare(a.Status.Current().Sequence, b.Status.Current().Sequence), cmp.Compare(a.Name, b.Name))
	})
	if all, err := versionsOf(packages); err == nil {
		return all, nil
	}
	conflicts = map[string]error{}
	var accepted []*v1alpha1.Package
	var chosen versions
	for _, p := range packages {
		if next, err := versionsOf(append(slices.Clip(accepted), p)); err != nil {
			conflicts[p.Name] = err
		} else {
			accepted, chosen = append(accepted, p), next
		}
	}
	return chosen, conflicts
}

// versionsOf takes the Packages in the order of their revisions, and fails unless the result suits all.
func versionsOf(packages []*v1alpha1.Package) (versions, error) {
	chosen := versions{}
	for _, p := range packages {
		current := p.Status.Current()
		chosen.set(slices.Concat(current.ForOthers, current.Packages), origin{titleOf(p), current.Sequence, p.Status.Author})
	}
	for _, p := range packages {
		if _, err := chosen.pinsOf(p); err != nil {
			return nil, err
		}
	}
	return chosen, nil
}

// follow adds a revision to a Package if another one has changed a version that it needs. The revision has the author of that change,
// who could otherwise install anything with the rights of this Package's author. If the change ends a wait, this Package has asked for it.
func (v versions) follow(p *v1alpha1.Package) {
	pins, _ := v.pinsOf(p) // settle has checked them
	var latest origin
	for _, pin := range pins {
		if by := v[pin.Name].by; !hasDigest(currentPins(p), pin.Digest) && by.sequence >= latest.sequence {
			latest = by
		}
	}
	next := v1alpha1.PackageRevision{Sequence: max(latest.sequence, p.Status.Current().Sequence), Packages: pins}
	switch pending := p.Status.Pending; {
	case pending != nil && v.meets(demandOf(p)):
		next.Cause, next.Consents, p.Status.Author, p.Status.Pending = pending.Cause, pending.Consents, pending.Author, nil
		if slices.ContainsFunc(pins, func(pin v1alpha1.PinnedPackage) bool {
			return !hasDigest(pending.Packages, pin.Digest) && !hasDigest(currentPins(p), pin.Digest)
		}) {
			p.Status.Author = latest.author
		}
	case latest.title != "":
		next.Cause, p.Status.Author = "changed by "+latest.title, latest.author
	default:
		return
	}
	addRevision(&p.Status, next)
}

// addRevision makes a revision the current one. If that has the same packages, it keeps its number.
func addRevision(status *v1alpha1.PackageStatus, next v1alpha1.PackageRevision) {
	current := status.Current()
	if current != nil && slices.EqualFunc(current.Packages, next.Packages, func(a, b v1alpha1.PinnedPackage) bool { return a.Digest == b.Digest }) {
		current.Sequence, current.Packages, current.ForOthers = next.Sequence, next.Packages, next.ForOthers
		current.Consents = replaced(current.Consents, nil, next.Consents)
		return
	}
	next.Number, next.Created = status.Revision+1, metav1.Now().Rfc3339Copy()
	status.Revisions = append(status.Revisions[max(0, len(status.Revisions)+1-budget.PackageRevisions.Default):], next)
	status.Revision, status.Version = next.Number, next.Root().Version
}
