package hosts

import (
	"context"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// This file is about Hosts that go while something names them, and about those whose provider goes.

// forgetPeriod is how long the record of a Host that was given up may outlast the last thing that names it.
const forgetPeriod = time.Hour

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
		if users, err := c.users.of(ctx, v1alpha1.HostKey{Cluster: logicalcluster.Name(cluster), Name: host}); err == nil && len(users) == 0 {
			_ = c.GivenUp.Delete(ctx, name, version)
		}
	}
}

func (f *follower) isOverdue(status v1alpha1.HostStatus) bool {
	return status.ProviderLostAt != nil && time.Since(status.ProviderLostAt.Time) > f.GracePeriod
}

// deleteIfUnused deletes the Host of a lost provider if the rule says so. kcp deletes none of krop's kinds with a workspace.
func (f *follower) deleteIfUnused(ctx context.Context, host *v1alpha1.Host, status v1alpha1.HostStatus) {
	facts := deletion.Facts{Cause: v1alpha1.CauseProviderAbsent, Data: v1alpha1.DataNone, Expired: f.isOverdue(status)}
	if f.ending {
		facts.Cause = v1alpha1.CauseProviderDeleted
	}
	if !f.Owns(f.key.Cluster) || !deletion.Decide(facts).Removes() {
		return
	}
	users, err := f.users.of(ctx, f.key)
	facts.NotEmpty = err != nil || len(users) > 0
	if deletion.Run(facts, func() error { return f.records.DeleteExactly(ctx, recordKey(f.key), host.UID) }) != nil {
		return
	}
	klog.FromContext(ctx).Info("host deleted", "reason", facts.Cause)
	if stored, _, err := f.get(ctx, f.key); err == nil { // whoever has set finalizers can't reach it any more
		stored.SetFinalizers(nil)
		_ = f.records.Finalize(ctx, stored) // the next check tries again
	}
}
