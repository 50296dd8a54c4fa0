package hosts

import (
	"context"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// This file is about Hosts that go while something names them, and about those whose provider goes.

// forgetPeriod is how long the record of a Host that was given up may outlast the last thing that names it.
const forgetPeriod = time.Hour

// AdmitDeletion rejects it while something needs the Host, unless an annotation says that its cluster is gone.
func (a admission) AdmitDeletion(ctx context.Context, d *kinds.Deletion[v1alpha1.Host]) error {
	if overridden, err := d.CheckUnused(ctx, a.users.of, "its cluster is gone for good"); overridden == "" {
		if err == nil {
			warning.AddWarning(ctx, "", "before you scrap the cluster, save any data that the policies Orphan and Retain have kept there: it has the annotation "+v1alpha1.AnnotationReleasedBy)
		}
		return err
	}
	warning.AddWarning(ctx, "", "instances on this Host can now be deleted without their children: whatever is still on its cluster stays there")
	if d.DryRun {
		return nil
	}
	if err := a.giveUp(ctx, v1alpha1.HostKey(kinds.KeyOf(d.Raw)), d.Object.Spec.Identity); err != nil {
		return registry.Unavailable("the deletion can't be recorded now", err)
	}
	return nil
}

// giveUp records that somebody has declared a cluster gone, with the time and its identity. A Host that is only missing may be in a newer backup.
func (c *Controller) giveUp(ctx context.Context, key v1alpha1.HostKey, identity string) error {
	return c.GivenUp.Put(ctx, key.String(), []byte(time.Now().UTC().Format(time.RFC3339)+" "+identity))
}

func (c *Controller) whyMissing(ctx context.Context, key v1alpha1.HostKey) error {
	switch since, _, err := c.GivenUp.Get(ctx, key.String()); {
	case err != nil:
		return errUnread
	case since != nil:
		return plane.ErrHostGone
	default:
		return plane.ErrNoSuchHost
	}
}

// forgetGivenUp removes the records that nothing needs any more. What fails is left for the next time.
func (c *Controller) forgetGivenUp(ctx context.Context) {
	records, _ := c.GivenUp.Versions(ctx, "")
	for name, version := range records {
		cluster, host, _ := strings.Cut(name, "/")
		if users, err := c.users.of(ctx, kinds.Key{Cluster: logicalcluster.Name(cluster), Name: host}); err == nil && len(users) == 0 {
			_ = c.GivenUp.Delete(ctx, name, version)
		}
	}
}

// deleteIfUnused deletes the Host of a provider who is gone.
func (f *reconciler) deleteIfUnused(ctx context.Context, host *v1alpha1.Host, provider kinds.Provider) error {
	if !f.Owns(f.loop.Key.Cluster) || !provider.IsGone() {
		return nil
	}
	if users, err := f.users.of(ctx, f.loop.Key); err != nil || len(users) > 0 {
		return err
	}
	if host.DeletionTimestamp != nil {
		return f.objects.Release(ctx, host, provider)
	}
	return f.objects.DeleteWithProvider(ctx, host, provider)
}
