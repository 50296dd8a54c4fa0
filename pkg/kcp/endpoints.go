package kcp

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Endpoints knows where the consumers of an export are reached.
type Endpoints struct{ *bindingStore }

var _ plane.Consumers = &Bindings{}

// ShardsOf returns the shards on which a workspace was seen to have bound the export.
func (b *Endpoints) ShardsOf(export v1alpha1.ExportKey) []Shard {
	shards, _ := b.shardsInUse(export)
	return shards
}

// URLsInUse returns the addresses of the export's virtual workspace on these shards. changed is closed when they may have changed.
func (b *Endpoints) URLsInUse(export v1alpha1.ExportKey) (urls []string, changed <-chan struct{}) {
	shards, changed := b.shardsInUse(export)
	for _, shard := range shards {
		urls = append(urls, shard.ExportURL(export))
	}
	return urls, changed
}

func (b *Endpoints) shardsInUse(export v1alpha1.ExportKey) (shards []Shard, changed <-chan struct{}) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked := b.exports[export]
	if tracked == nil {
		return nil, b.tracking.Changed()
	}
	for _, on := range tracked.shards {
		if on.inUse {
			shards = append(shards, on.shard)
		}
	}
	return shards, tracked.changed.Changed()
}

// ShardNameOf returns the shard on which a consumer was last seen, even if it has no binding now. It is the same for all exports.
func (b *Endpoints) ShardNameOf(_ v1alpha1.ExportKey, consumer logicalcluster.Name) (name string, known bool) {
	name = b.client.locations.of(consumer).shard
	return name, name != ""
}

// ClustersByShard returns the workspaces that were seen to have bound the export, by the names of their shards.
func (b *Endpoints) ClustersByShard(export v1alpha1.ExportKey) map[string][]logicalcluster.Name {
	return b.clustersByShard(export)
}

// Unavailable joins a *ShardError for each shard that has consumers of the export, and is down, empty or not listed.
func (b *Endpoints) Unavailable(export v1alpha1.ExportKey) error { return b.unavailable(export) }

// CheckReachable fails with a *ShardError if the workspace of a provider or consumer is on a shard that is down.
func (b *Endpoints) CheckReachable(cluster logicalcluster.Name) error {
	return b.client.checkReachable(cluster)
}

// Expect says which consumers have instances, so that Unavailable also names a shard whose bindings could never be listed.
func (b *Endpoints) Expect(export v1alpha1.ExportKey, consumers []logicalcluster.Name) {
	b.mu.Lock()
	defer b.mu.Unlock()
	tracked := b.exports[export]
	if tracked == nil {
		return
	}
	maps.DeleteFunc(tracked.missing, func(_ logicalcluster.Name, movesUntil time.Time) bool { return time.Now().After(movesUntil) })
	for _, consumer := range consumers {
		if _, isMoving := tracked.missing[consumer]; !isMoving && len(tracked.clusters[consumer]) == 0 {
			tracked.missing[consumer] = time.Time{}
		}
	}
	if len(tracked.missing) > 0 {
		tracked.wake()
	}
}

// ConsumerURL is the address of the export's virtual workspace on a consumer's shard.
func (b *Endpoints) ConsumerURL(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name) (string, error) {
	shards, _ := b.client.shards.current()
	if tracked, err := b.of(export); err == nil && len(shards) > 1 && b.client.locations.of(consumer).shard == "" {
		// All shards will be asked, and anybody can name a workspace.
		waiting, cancel := context.WithTimeout(ctx, confirmTimeout)
		defer cancel()
		if err := tracked.reads.Wait(waiting); err != nil {
			return "", fmt.Errorf("%w: %w", plane.ErrNotReachable, err)
		}
	}
	shard, err := b.client.ShardOf(ctx, export, consumer)
	if err != nil {
		return "", err
	}
	if b.isIdle(export, shard) { // another replica may have got the consumer's first request
		b.hurry(export)
	}
	return shard.ExportURL(export), nil
}

func (b *Endpoints) isIdle(export v1alpha1.ExportKey, shard Shard) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked := b.exports[export]
	return tracked != nil && tracked.shards[shard.Name] != nil && tracked.shards[shard.Name].idle.Load()
}

// URL implements plane.Consumers.
func (b *Endpoints) URL(export v1alpha1.ExportKey) string { return b.client.URL(export) }

// WaitBound implements plane.Consumers.
func (b *Endpoints) WaitBound(ctx context.Context, export v1alpha1.ExportKey) error {
	tracked, err := b.of(export)
	if err != nil {
		return err
	}
	for {
		changed := tracked.changed.Changed()
		if len(b.ShardsOf(export)) > 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
