package packages

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	errOutOfRange  = errors.New("the workspace can have only one version of a package")
	errOtherSource = errors.New("the workspace can have only one package of a name")
)

// demand is what a Package requires of the workspace's versions.
type demand struct {
	title, source, within string
	// key is the fingerprint of the public key, if there is one.
	key string
	// pins were chosen for the Package, so their sources are right. Its own package is the last.
	pins []v1alpha1.PinnedPackage
	// predatesKey says that the pins need no signature, since they were chosen for an earlier spec.
	predatesKey bool
}

// demandOf is what the spec asks for.
func demandOf(p *v1alpha1.Package) demand {
	d := demand{title: titleOf(p), source: p.Spec.Source, within: p.Spec.Version, key: fingerprint(p.Spec.PublicKey), pins: currentPins(p)}
	if p.Status.Pending != nil {
		d.pins = p.Status.Pending.Packages
	}
	return d
}

// exactDemandOf asks for the last of the pins, and for any dependencies that suit it.
func exactDemandOf(p *v1alpha1.Package, pins []v1alpha1.PinnedPackage) demand {
	d := demandOf(p)
	d.source, d.within, d.pins = rootOf(pins).Source, rootOf(pins).Version, pins
	if resolve.IsDigest(p.Spec.Version) {
		d.within = rootOf(pins).Digest
	}
	return d
}

// installedDemandOf is what the current revision needs. A Package that waits keeps its version.
func installedDemandOf(p *v1alpha1.Package) demand {
	if p.Status.Pending == nil {
		return demandOf(p)
	}
	d := exactDemandOf(p, currentPins(p))
	d.predatesKey = true
	return d
}

// pinsOf returns what a Package would have with these versions. It fails if one doesn't suit the Package.
func (v versions) pinsOf(p *v1alpha1.Package) ([]v1alpha1.PinnedPackage, error) {
	if pins, err := v.meet(demandOf(p)); err == nil || p.Status.Pending == nil {
		return pins, err
	}
	return v.meet(installedDemandOf(p))
}

func (v versions) meets(demands ...demand) bool {
	return !slices.ContainsFunc(demands, func(d demand) bool { _, err := v.meet(d); return err != nil })
}

// meet returns the packages for a demand, each after its dependencies.
func (v versions) meet(d demand) ([]v1alpha1.PinnedPackage, error) {
	var pins []v1alpha1.PinnedPackage
	var visit func(way []string, name, within string) error
	visit = func(way []string, name, within string) error {
		pin, err := d.accept(v[name], within)
		step := name + " " + pin.Version
		if err == nil && slices.Contains(way, step) {
			err = fmt.Errorf("%s depends on itself", name)
		}
		if err != nil {
			return fmt.Errorf("%w: %s", err, strings.Join(append(slices.Clip(way), name+" "+within), " -> "))
		}
		if hasPackage(pins, name) {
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
	err := visit([]string{d.title}, rootOf(d.pins).Name, d.within)
	return pins, err
}

// accept returns a choice with the source that the Package has it from. A name is no identity: that source must have the same digest.
func (d demand) accept(c choice, within string) (v1alpha1.PinnedPackage, error) {
	pin, isOwn := c.PinnedPackage, hasDigest(d.pins, c.Digest)
	if pin.Source = artifact.Beside(d.source, pin.Name); !slices.Contains(c.sources, pin.Source) {
		pin.Source = cmp.Or(pinNamed(d.pins, pin.Name).Source, pin.Source)
	}
	switch {
	case !isOwn && !slices.Contains(c.sources, pin.Source):
		return pin, fmt.Errorf("%w, and %s:%s is not what %s has from %s", errOtherSource, c.Source, pin.Version, d.title, pin.Source)
	case !resolve.Allows(within, releaseOf(pin)):
		return pin, fmt.Errorf("%w, and %s %s is out of range", errOutOfRange, pin.Name, pin.Version)
	case d.key == "" || slices.Contains(pin.SignedBy, d.key) || isOwn && d.predatesKey:
		return pin, nil
	default:
		return pin, fmt.Errorf("krop has verified no signature of %s %s with the public key of %s", pin.Name, pin.Version, d.title)
	}
}
