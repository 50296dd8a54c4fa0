package packages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// anyVersion includes prereleases.
const anyVersion = ">=0.0.0-0"

// chooser finds the move for one write of a Package.
type chooser struct {
	*Controller
	// workspace is as it was before the write, and p as it is written.
	workspace *workspace
	p         *v1alpha1.Package
	// asked has the author and the consents of the write.
	asked v1alpha1.PendingRevision

	downloads downloads
	// outage is set if the registry of another Package has not answered.
	outage error
}

// choose returns a move with blockers only if the Package may wait for them.
func (c *chooser) choose(ctx context.Context) (*move, error) {
	_, isRollback := c.p.Annotations[v1alpha1.AnnotationRollbackTo]
	switch {
	case isRollback && len(upgradesOf(c.p)) > 0:
		return nil, invalid(c.p, field.Forbidden(annotationPath(v1alpha1.AnnotationUpgrade), "a rollback is no upgrade"))
	case isRollback:
		return c.rollBack(ctx)
	}
	ctx, cancel := withShare(ctx, registryShare)
	defer cancel()
	m, err := c.chooseInRegistry(ctx)
	if countResolution(err); err != nil {
		return nil, err
	}
	for _, name := range upgradesOf(c.p) {
		if name != "*" && !hasPackage(m.pins(), name) && !hasPackage(currentPins(c.p), name) {
			return nil, invalid(c.p, field.Invalid(annotationPath(v1alpha1.AnnotationUpgrade), name, "expected *, or names of this package and its dependencies"))
		}
	}
	return m, nil
}

// chooseInRegistry first looks for versions that suit the other Packages as they are. If that gives less than was asked for, it tries
// what the Package would get alone.
func (c *chooser) chooseInRegistry(ctx context.Context) (*move, error) {
	q := query{p: c.p, within: c.p.Spec.Version, keep: c.toKeep(), versions: c.workspace.installed()}
	for _, other := range without(c.workspace.active(), c.p) {
		q.others = append(q.others, installedDemandOf(other))
	}
	found, err := c.resolve(ctx, q)
	if len(q.others) > 0 && (found.conflict != nil || len(found.passedOver) > 0 && c.asksFor(rootOf(found.pins).Name)) {
		q.others = nil
		alone, failed := c.resolve(ctx, q)
		switch {
		case apierrors.IsServiceUnavailable(failed):
			return nil, failed
		case failed == nil && (err != nil || isLower(rootOf(found.pins), rootOf(alone.pins))):
			if m := c.plan(ctx, alone.pins); err != nil || len(m.blockers) == 0 {
				warn(ctx, alone.passedOver...)
				return m, c.checkBlockers(ctx, m, found.conflict)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	warn(ctx, found.passedOver...)
	m := c.plan(ctx, found.pins)
	return m, c.checkBlockers(ctx, m, nil)
}

func upgradesOf(p *v1alpha1.Package) []string { return listIn(p, v1alpha1.AnnotationUpgrade) }

// asksFor says whether the write asks for the highest version of a package.
func (c *chooser) asksFor(name string) bool {
	before, upgrades := named(c.workspace.stored, c.p.Name), upgradesOf(c.p)
	own, _ := artifact.NameOf(c.p.Spec.Source) // resolve reports the error
	return slices.Contains(upgrades, "*") || slices.Contains(upgrades, name) || name == own && before != nil && before.Spec.Version != c.p.Spec.Version
}

func (c *chooser) toKeep() versions {
	keep := c.workspace.installed()
	maps.DeleteFunc(keep, func(name string, _ choice) bool { return c.asksFor(name) })
	return keep
}

// plan asks the registry of each Package that is in the way for other versions within its range.
func (c *chooser) plan(ctx context.Context, pins []v1alpha1.PinnedPackage) *move {
	c.asked.Packages = pins
	return c.workspace.plan(c.p, c.asked, func(other *v1alpha1.Package, m *move) [][]v1alpha1.PinnedPackage {
		if found, err := c.resolveOther(ctx, other, other.Spec.Version, m); err == nil {
			return [][]v1alpha1.PinnedPackage{found.pins}
		}
		return nil
	})
}

func (c *chooser) resolveOther(ctx context.Context, other *v1alpha1.Package, within string, m *move) (resolution, error) {
	if err := c.Limits.Check(budget.PackageStoredBytes, c.downloads.size()); err != nil {
		return resolution{}, err
	}
	found, err := c.resolve(ctx, query{p: other, within: within, keep: m.target, others: m.demands, versions: m.target})
	if apierrors.IsServiceUnavailable(err) {
		c.outage = apierrors.NewServiceUnavailable(fmt.Sprintf("%s has to move too: %v", titleOf(other), err))
	}
	return found, err
}

// checkBlockers rejects a move unless each blocker could follow after a change of its spec. kubectl and Flux write one object at a time, so
// the first of two Packages that move together has to be accepted. conflict is the resolver's error, if there was one.
func (c *chooser) checkBlockers(ctx context.Context, m *move, conflict error) error {
	var hints []string
	for _, b := range m.blockers {
		found, err := c.resolveOther(ctx, b.Package, anyVersion, m)
		switch {
		case err == nil && m.target.with(found.pins).meets(m.demands...):
			hints = append(hints, fmt.Sprintf("%s would fit with version %s", titleOf(b.Package), rootOf(found.pins).Version))
		case errors.Is(b.why, errOtherSource):
			return invalid(c.p, field.Invalid(specPath("source"), c.p.Spec.Source, b.why.Error()+". If one source is a mirror, bring it up to date. Otherwise use two workspaces"))
		case c.outage != nil:
			return c.outage
		case err == nil || found.conflict != nil || !errors.Is(b.why, errOutOfRange):
			return c.refuse(cmp.Or(conflict, b.why), "No version of "+titleOf(b.Package)+" fits")
		default:
			hints = append(hints, fmt.Sprintf("krop could not look for other versions of %s: %v", titleOf(b.Package), err))
		}
	}
	if len(m.blockers) > 0 && !c.mayWait(m) {
		return c.refuse(cmp.Or(conflict, m.blockers[0].why), strings.Join(hints, "; ")+". Change that first")
	}
	warn(ctx, hints...)
	return nil
}

// mayWait is true for an installed Package whose new spec is not met by what it has.
func (c *chooser) mayWait(m *move) bool {
	d := demandOf(c.p)
	d.pins = m.pins()
	return named(c.workspace.active(), c.p.Name) != nil && !c.workspace.installed().meets(d)
}

func (c *chooser) refuse(why error, advice string) error {
	return invalid(c.p, field.Invalid(specPath("version"), c.p.Spec.Version, why.Error()+". "+advice))
}

func warn(ctx context.Context, texts ...string) {
	for _, text := range texts {
		warning.AddWarning(ctx, "", text)
	}
}
