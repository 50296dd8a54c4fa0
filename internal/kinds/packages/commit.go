package packages

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
)

// commit gives the Package its revision, and checks what that does to the workspace.
func (c *chooser) commit(ctx context.Context, m *move, isDryRun bool) (changes v1alpha1.PackageChanges, _ error) {
	p, after := c.p, workspaceOf(c.workspace.stored)
	after.packages = append(without(after.packages, p), p)
	after.commit(p, &c.asked, m)
	changed := []*v1alpha1.Package{p}
	for _, other := range slices.Backward(after.packages) {
		if conflict := after.conflicts[other.Name]; conflict != nil && (other == p || c.workspace.conflicts[other.Name] == nil) {
			return changes, invalid(p, field.Invalid(specPath("version"), p.Spec.Version, conflict.Error()))
		}
		if other != p && other.Status.Revision != named(c.workspace.packages, other.Name).Status.Revision {
			changed, changes.Others = append(changed, other), append(changes.Others, other.Name)
		}
	}
	slices.Sort(changes.Others)
	changes.Packages = versionChanges(c.workspace.pins(), after.pins())
	v, err := c.newPreview(ctx, after.packages, changed)
	if err != nil {
		return changes, unreadable(err)
	}
	changes.Objects, err = v.check(ctx, isDryRun)
	// The write may end another Package's wait, which may move this one again. Its revision then has to carry that move too.
	after.carry(p)
	p.Status.Objects = v.inventory
	setInstalling(p)
	return changes, err
}

// postpone gives the Package a pending revision, and checks it as if the blockers had followed.
func (c *chooser) postpone(ctx context.Context, m *move, isDryRun bool) (changes v1alpha1.PackageChanges, _ error) {
	c.asked.Packages = m.pins()
	later := c.p.DeepCopy()
	later.Status.Author = c.asked.Author
	addRevision(&later.Status, v1alpha1.PackageRevision{Packages: c.asked.Packages, Consents: c.asked.Consents})
	v, err := c.newPreview(ctx, append(without(c.workspace.packages, later), later), []*v1alpha1.Package{later})
	if err != nil {
		return changes, unreadable(err)
	}
	if changes.Objects, err = v.check(ctx, isDryRun); err != nil {
		return changes, err
	}
	changes.Packages, changes.WaitsFor = versionChanges(c.workspace.pins(), slices.Concat(c.asked.Packages, c.workspace.pins())), m.blockerNames()
	c.workspace.carry(c.p)
	c.relist(ctx, c.p, c.workspace.packages)
	c.p.Status.Pending = &c.asked
	setState(c.p, kinds.Reconciling, v1alpha1.ReasonWaitingForPackages, m.describeWait())
	warn(ctx, m.describeWait())
	return changes, nil
}

func unreadable(err error) error {
	if errors.Is(err, errNoContent) {
		return apierrors.NewServiceUnavailable(err.Error())
	}
	return registry.Unavailable("the packages and objects of the workspace can't be read now", err)
}

// checkSize drops the Package's oldest revisions while the workspace stores too much, and fails if that doesn't help.
func (c *chooser) checkSize() error {
	p := c.p
	size := func() (total int) {
		for _, each := range sizesOf(append(without(c.workspace.stored, p), p)...) {
			total += int(each)
		}
		return total
	}
	for size() > c.Limits.Of(budget.PackageStoredBytes) && len(p.Status.Revisions) > 2 { // the one before stays, for a rollback
		p.Status.Revisions = p.Status.Revisions[1:]
	}
	if len(c.downloads) == 0 {
		return nil // a rollback stores nothing new
	}
	return registry.Refused(c.Limits.Check(budget.PackageStoredBytes, size()))
}
