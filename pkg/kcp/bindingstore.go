package kcp

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/plane"
)

// bindingStore has the bindings that the watches have seen.
type bindingStore struct {
	client   *Client
	handle   func(Event)
	routed   sync.Map          // v1alpha1.ExportKey of exports for which kcp was seen to send requests to krop
	tracking concurrent.Signal // an export was added

	mu      sync.RWMutex
	exports map[v1alpha1.ExportKey]*trackedExport
}

// of is what is known of an export's bindings. It fails if they aren't followed.
func (b *bindingStore) of(export v1alpha1.ExportKey) (*trackedExport, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if tracked, ok := b.exports[export]; ok {
		return tracked, nil
	}
	return nil, fmt.Errorf("bindings of %s are not followed", export)
}

// clustersOf are the workspaces that were seen to have bound the export.
func (b *bindingStore) clustersOf(export v1alpha1.ExportKey) []logicalcluster.Name {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked, ok := b.exports[export]
	if !ok {
		return nil
	}
	clusters := make([]logicalcluster.Name, 0, len(tracked.clusters))
	for cluster := range tracked.clusters {
		if tracked.bound(cluster) {
			clusters = append(clusters, cluster)
		}
	}
	return clusters
}

// find returns a binding of a workspace for which fits is true; nil if there is none. If the watch hasn't seen such a binding, find
// reads the bindings from kcp. So a new binding works at once, and nil proves that there is none. An error proves nothing.
func (b *bindingStore) find(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name, fits func(*ConsumerBinding) bool) (*ConsumerBinding, error) {
	tracked, err := b.of(export)
	if err != nil {
		return nil, err
	}
	b.mu.RLock()
	for _, seen := range tracked.clusters[cluster] {
		if fits(seen) {
			b.mu.RUnlock()
			return seen, nil
		}
	}
	b.mu.RUnlock()
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if err := tracked.reads.Wait(ctx); err != nil {
		return nil, err
	}
	b.hurry(export)
	// The answer isn't shared among callers: a list that was under way when somebody asks may be older than the question.
	found, err := b.client.bindingsIn(ctx, export, cluster)
	for i := range found {
		if fits(&found[i]) {
			return &found[i], nil
		}
	}
	return nil, err
}

// hasBound says whether a workspace has bound an export. It fails while the bindings on its shard are not listed.
func (b *bindingStore) hasBound(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) (bool, error) {
	b.mu.RLock()
	tracked := b.exports[export]
	b.mu.RUnlock()
	if tracked == nil {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if _, isRequest := request.RequestInfoFrom(ctx); isRequest {
		tracked.await(ctx, cluster, tracked.knows)
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	if !tracked.knows(cluster) {
		return false, fmt.Errorf("%w: the bindings of %s are still being loaded", plane.ErrNotReachable, export.Name)
	}
	return tracked.bound(cluster), nil
}

// hasAnyBinding says whether a workspace has a binding to any export. The caller holds the lock.
func (b *bindingStore) hasAnyBinding(cluster logicalcluster.Name) bool {
	for _, tracked := range b.exports {
		if len(tracked.clusters[cluster]) > 0 {
			return true
		}
	}
	return false
}

// seenOn is Client.BindingsOn, without a read if the watch has listed the shard.
func (b *bindingStore) seenOn(ctx context.Context, shard Shard, export v1alpha1.ExportKey) (seen []ConsumerBinding, err error) {
	b.mu.RLock()
	tracked := b.exports[export]
	if tracked == nil || tracked.shards[shard.Name] == nil || !tracked.shards[shard.Name].listed {
		b.mu.RUnlock()
		return b.client.BindingsOn(ctx, shard, export)
	}
	defer b.mu.RUnlock()
	for _, bindings := range tracked.shards[shard.Name].clusters {
		for _, binding := range bindings {
			seen = append(seen, *binding)
		}
	}
	return seen, b.client.shards.checkUp(shard.Name)
}

func (b *bindingStore) allTracked() []*trackedExport {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return slices.Collect(maps.Values(b.exports))
}

func (b *bindingStore) clustersByShard(export v1alpha1.ExportKey) map[string][]logicalcluster.Name {
	byShard := map[string][]logicalcluster.Name{}
	for _, cluster := range b.clustersOf(export) {
		shard := b.client.locations.of(cluster).shard
		byShard[shard] = append(byShard[shard], cluster)
	}
	return byShard
}

func (b *bindingStore) unavailable(export v1alpha1.ExportKey) (err error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if tracked := b.exports[export]; tracked != nil {
		failed := tracked.unavailable()
		for _, name := range slices.Sorted(maps.Keys(failed)) {
			err = errors.Join(err, failed[name])
		}
	}
	return err
}
