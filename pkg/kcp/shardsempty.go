package kcp

import (
	"iter"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
)

// EmptyShards returns a *ShardError for each shard on which one of the missing workspaces was last seen, and that is one of several
// and has no binding at all. That proves no absence: the shard may have started without its data.
func (c *Client) EmptyShards(missing iter.Seq[logicalcluster.Name], hasBindings func(shard string) bool) map[string]error {
	empty, asked := map[string]error{}, map[string]bool{"": true}
	for cluster := range missing {
		shard := c.LastShardOf(cluster)
		if !asked[shard] && !hasBindings(shard) {
			empty[shard] = &ShardError{Shard: shard, Err: ErrShardEmpty}
		}
		asked[shard] = true
	}
	return empty
}

// IsOnEmptyShard says that EmptyShards has the shard of a workspace.
func (b *Endpoints) IsOnEmptyShard(cluster logicalcluster.Name) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return len(b.client.EmptyShards(slices.Values([]logicalcluster.Name{cluster}), b.hasBindingsOn)) > 0
}

// LastShardOf is empty if the workspace's shard is unknown or the only one, or if the workspace has unbound.
func (c *Client) LastShardOf(cluster logicalcluster.Name) string {
	last := c.locations.of(cluster)
	if _, several := c.shards.current(); !several || last.unbound {
		return ""
	}
	return last.shard
}

// hasBindingsOn says that a binding to any export is known on a shard, other than that of a trial. The caller holds the lock.
func (b *bindingStore) hasBindingsOn(shard string) bool {
	for _, tracked := range b.exports {
		on := tracked.shards[shard]
		if on == nil {
			continue
		}
		for _, bindings := range on.clusters {
			if bindings[trialName] == nil {
				return true
			}
		}
	}
	return false
}

// emptyShards leaves out those that have not been listed. The caller holds the lock.
func (t *trackedExport) emptyShards() map[string]error {
	return t.bindings.client.EmptyShards(maps.Keys(t.missing), func(shard string) bool {
		on := t.shards[shard]
		return on == nil || !on.listed || t.bindings.hasBindingsOn(shard)
	})
}
