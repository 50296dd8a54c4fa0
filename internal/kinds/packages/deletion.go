package packages

import (
	"context"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// AdmitDeletion warns of each object that will stay. With the policy Orphan, all do.
func (a *admission) AdmitDeletion(ctx context.Context, d *kinds.Deletion[v1alpha1.Package]) error {
	if d.StoreCascade(); a.warnOfDeletion(ctx, d) != nil {
		warn(ctx, "krop can't tell now which objects stay; it removes none that is in use")
	}
	return nil
}

func (a *admission) warnOfDeletion(ctx context.Context, d *kinds.Deletion[v1alpha1.Package]) error {
	p := d.Object
	all, err := a.packagesIn(ctx, logicalcluster.From(p))
	if err != nil {
		return err
	}
	// Other Packages may have waited for this one.
	before := workspaceOf(all).pins()
	warnOf(ctx, v1alpha1.PackageChanges{Packages: versionChanges(before, slices.Concat(workspaceOf(without(all, p)).pins(), before))}, d.DryRun)
	if kinds.KeepsDependents(d.Raw) {
		return nil
	}
	in, err := a.installationOf(ctx, p, all)
	if err != nil {
		return err
	}
	_, staying, err := in.sortLeftovers(ctx)
	for _, row := range p.Status.Objects {
		if key := keyOfRow(row); in.live[key] != nil && in.claimant(key) != nil {
			staying = append(staying, kept(row, titleOf(in.claimant(key))+" needs it"))
		}
	}
	for _, row := range staying {
		warn(ctx, fmt.Sprintf("%s stays: %s", keyOfRow(row), row.Message))
	}
	return err
}
