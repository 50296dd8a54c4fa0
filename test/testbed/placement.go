package testbed

import (
	"cmp"
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/rand"
)

var migrations = schema.GroupVersionResource{Group: "migration.kcp.io", Version: "v1alpha1", Resource: "logicalclustermigrations"}

// usualPlacement has the provider on another shard than krop's workspace, and a consumer on each.
func usualPlacement() map[User]string {
	return map[User]string{Provider: SecondShard, Consumer2: SecondShard}
}

// Placement is the shard on which a user's workspace is created. It is empty if there is no choice.
func (b *Bed) Placement(user User) string {
	if b.options.Topology != Sharded {
		return ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.placement[user], RootShard)
}

// AddUserOn is AddUser on a shard of Sharded. AddUser takes the root shard for a user that is new.
func (b *Bed) AddUserOn(ctx context.Context, user User, shard string) error {
	b.mu.Lock()
	b.placement[user] = shard
	b.mu.Unlock()
	return b.AddUser(ctx, user)
}

// Migrate moves a user's workspace to another shard, and returns when kcp has finished.
//
// kcp v0.32 has two defects here. The destination serves only those APIs of the workspace that another one there has bound. And
// the origin cancels all requests for the workspace until it restarts, even if the workspace comes back.
func (b *Bed) Migrate(ctx context.Context, user User, shard string) error {
	cluster, err := b.Cluster(ctx, user)
	if err != nil {
		return err
	}
	if err := b.applySetup(ctx, Admin, rootWorkspace, "migration.yaml", user); err != nil {
		return err
	}
	if err := b.AwaitBound(ctx, Admin, migrations.Group); err != nil {
		return err
	}
	const suffixLength = 5
	name := fmt.Sprintf("%s-to-%s-%s", user, shard, rand.String(suffixLength))
	if err := b.Apply(ctx, Admin, fmt.Sprintf(`
apiVersion: migration.kcp.io/v1alpha1
kind: LogicalClusterMigration
metadata: {name: %s}
spec: {logicalCluster: %q, destinationShard: %s}`, name, cluster, shard)); err != nil {
		return err
	}
	return b.Await(ctx, Admin, migrations, name, phaseIs("Completed"))
}
