package packages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/clients/artifact"
	"go.opendefense.cloud/krop/internal/clients/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// versions has the one version of each package in a workspace, by name. It is derived from the current revisions of its Packages, so
// there is no lock object that could break.
type versions map[string]choice

// choice is a version with the Package whose revision has chosen it.
type choice struct {
	v1alpha1.PinnedPackage
	by *v1alpha1.Package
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
		for _, pin := range p.Status.Current().Packages {
			if before := chosen[pin.Name]; before.Digest == pin.Digest {
				pin.SignedBy = union(pin.SignedBy, before.SignedBy)
			}
			chosen[pin.Name] = choice{pin, p}
		}
	}
	for _, p := range packages {
		if _, err := chosen.pinsOf(p); err != nil {
			return nil, err
		}
	}
	return chosen, nil
}

// pinsOf returns what a Package needs, each package after its dependencies. It fails if a version doesn't suit the Package.
func (v versions) pinsOf(p *v1alpha1.Package) ([]v1alpha1.PinnedPackage, error) {
	var pins []v1alpha1.PinnedPackage
	var visit func(way []string, name, within string) error
	visit = func(way []string, name, within string) error {
		pin, key := v[name].PinnedPackage, fingerprint(p.Spec.PublicKey)
		step := name + " " + pin.Version
		chain := strings.Join(append(slices.Clip(way), name+" "+within), " -> ")
		switch {
		case !resolve.Allows(within, releaseOf(pin)):
			return fmt.Errorf("the workspace can have only one version of a package, and %s is out of range: %s", step, chain)
		case key != "" && !slices.Contains(pin.SignedBy, key):
			return fmt.Errorf("krop has verified no signature of %s with the public key of Package %q: %s", step, p.Name, chain)
		case slices.Contains(way, step):
			return fmt.Errorf("%s depends on itself: %s", name, chain)
		case hasPackage(pins, name):
			return nil
		}
		for _, needed := range releaseOf(pin).DependsOn {
			if err := visit(append(slices.Clip(way), step), needed.Name, needed.Version); err != nil {
				return err
			}
		}
		pins = append(pins, pin)
		return nil
	}
	err := visit([]string{titleOf(p)}, p.Status.Current().Root().Name, p.Spec.Version)
	return pins, err
}

// adopt adds a revision to a Package if another one has changed a version that they share. The revision has the author of that change,
// who could otherwise install anything with the rights of this Package's author.
func (v versions) adopt(p *v1alpha1.Package) error {
	pins, err := v.pinsOf(p)
	if err != nil {
		return err
	}
	var latest *v1alpha1.Package
	for _, pin := range pins {
		by := v[pin.Name].by
		if !hasDigest(p.Status.Current().Packages, pin.Digest) && (latest == nil || by.Status.Current().Sequence > latest.Status.Current().Sequence) {
			latest = by
		}
	}
	if latest != nil {
		p.Status.Author = latest.Status.Author
		addRevision(&p.Status, v1alpha1.PackageRevision{Sequence: latest.Status.Current().Sequence, Cause: "changed by " + titleOf(latest), Packages: pins})
	}
	return nil
}

// addRevision makes a revision the current one. If that has the same packages, it keeps its number.
func addRevision(status *v1alpha1.PackageStatus, next v1alpha1.PackageRevision) {
	current := status.Current()
	if current != nil && slices.EqualFunc(current.Packages, next.Packages, func(a, b v1alpha1.PinnedPackage) bool { return a.Digest == b.Digest }) {
		current.Sequence, current.Packages = next.Sequence, next.Packages
		return
	}
	next.Number, next.Created = status.Revision+1, metav1.Now().Rfc3339Copy()
	status.Revisions = append(status.Revisions[max(0, len(status.Revisions)+1-budget.PackageRevisions.Default):], next)
	status.Revision, status.Version = next.Number, next.Root().Version
}

func pinOf(p *artifact.Package, source string) v1alpha1.PinnedPackage {
	pin := v1alpha1.PinnedPackage{
		Name: p.Name, Source: artifact.Beside(source, p.Name), Version: p.Version, Digest: p.Digest, Size: int64(len(p.Manifest) + len(p.Layer)),
		DependsOn: map[string]string{},
	}
	for _, needed := range p.DependsOn {
		pin.DependsOn[needed.Name] = needed.Version
	}
	return pin
}

func releaseOf(pin v1alpha1.PinnedPackage) artifact.Release {
	release := artifact.Release{Name: pin.Name, Version: pin.Version, Digest: pin.Digest}
	for _, name := range slices.Sorted(maps.Keys(pin.DependsOn)) {
		release.DependsOn = append(release.DependsOn, artifact.Requirement{Name: name, Version: pin.DependsOn[name]})
	}
	return release
}

// fingerprint is empty if there is no key.
func fingerprint(publicKey string) string {
	if publicKey == "" {
		return ""
	}
	return engine.HashOf(strings.Fields(publicKey))
}

func titleOf(p *v1alpha1.Package) string { return fmt.Sprintf("Package %q", p.Name) }

func hasPackage(pins []v1alpha1.PinnedPackage, name string) bool {
	return slices.ContainsFunc(pins, func(pin v1alpha1.PinnedPackage) bool { return pin.Name == name })
}

func hasDigest(pins []v1alpha1.PinnedPackage, digest string) bool {
	return slices.ContainsFunc(pins, func(pin v1alpha1.PinnedPackage) bool { return pin.Digest == digest })
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
