package packages

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func pinOf(p *artifact.Package, source string) v1alpha1.PinnedPackage {
	pin := v1alpha1.PinnedPackage{
		Name: p.Name, Source: source, Version: p.Version, Digest: p.Digest, Size: int64(len(p.Manifest) + len(p.Layer)),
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

// signersOf are the keys with which krop has verified a package for any revision of the workspace.
func signersOf(digest string, all []*v1alpha1.Package) (signers []string) {
	for _, p := range all {
		for _, revision := range p.Status.Revisions {
			for _, pin := range revision.Packages {
				if pin.Digest == digest {
					signers = union(signers, pin.SignedBy)
				}
			}
		}
	}
	return signers
}

func hasPin(pins []v1alpha1.PinnedPackage, pin v1alpha1.PinnedPackage) bool {
	return slices.ContainsFunc(pins, func(other v1alpha1.PinnedPackage) bool {
		return other.Digest == pin.Digest && other.Source == pin.Source
	})
}

// pinNamed is empty if there is none.
func pinNamed(pins []v1alpha1.PinnedPackage, name string) v1alpha1.PinnedPackage {
	if i := slices.IndexFunc(pins, func(pin v1alpha1.PinnedPackage) bool { return pin.Name == name }); i >= 0 {
		return pins[i]
	}
	return v1alpha1.PinnedPackage{}
}

func rootOf(pins []v1alpha1.PinnedPackage) v1alpha1.PinnedPackage {
	return (&v1alpha1.PackageRevision{Packages: pins}).Root()
}

// currentPins also takes nil, and a Package without revisions.
func currentPins(p *v1alpha1.Package) []v1alpha1.PinnedPackage {
	if p == nil || p.Status.Current() == nil {
		return nil
	}
	return p.Status.Current().Packages
}

func isLower(pin, than v1alpha1.PinnedPackage) bool {
	a, errA := resolve.ParseVersion(pin.Version)
	b, errB := resolve.ParseVersion(than.Version)
	return errA == nil && errB == nil && a.LessThan(b)
}
