package kcp

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
)

// closingPeriod is how often the exports with earlier addresses are looked at. That takes no request while there are none.
const closingPeriod = time.Second

// keepAddresses closes earlier addresses until ctx ends. When the last replica of an earlier release has gone, it lets all exports get
// their secrets.
func (m *RouteMonitor) keepAddresses(ctx context.Context, served func(v1alpha1.ExportKey) (schema.GroupVersionResource, bool), homeChanged func()) {
	keeper := m.client.keeper
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if keeper.hasStoppedWaiting(ctx) {
			m.exportsChanged(func(v1alpha1.ExportKey) bool { return true })
			homeChanged()
		}
		for _, changing := range keeper.gate.Changing() {
			resource, isServed := served(changing.Export)
			if !isServed || !m.haveShardsFollowed(ctx, changing, resource) {
				continue
			}
			if err := keeper.gate.Close(ctx, changing); err != nil && ctx.Err() == nil {
				klog.FromContext(ctx).Error(err, "an earlier address can't be closed; trying again", "export", changing.Export.String())
			}
		}
	}, closingPeriod)
}

func (k *keeper) hasStoppedWaiting(ctx context.Context) bool {
	if !k.isWaiting.Load() {
		return false
	}
	allKnow, err := k.replicas.AllKnowSecrets(ctx)
	return err == nil && allKnow && k.isWaiting.Swap(false)
}

// haveShardsFollowed says that no shard needs the earlier addresses. Until one has asked at the current address, it makes them ask.
func (m *RouteMonitor) haveShardsFollowed(ctx context.Context, changing addresses.Changing, resource schema.GroupVersionResource) bool {
	if !changing.UsedSince.IsZero() {
		return time.Since(changing.UsedSince) >= addresses.Grace
	}
	consumers := m.clustersByShard(changing.Export)
	if len(consumers) == 0 {
		return m.isListed(changing.Export)
	}
	_ = m.client.probeShards(ctx, changing.Export, consumers, resource) // the gate sees the requests that arrive
	return false
}

// isListed says that all bindings of the export are known.
func (m *RouteMonitor) isListed(export v1alpha1.ExportKey) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	tracked := m.exports[export]
	if tracked == nil {
		return false
	}
	for _, on := range tracked.shards {
		if !on.listed {
			return false
		}
	}
	return len(tracked.shards) > 0
}
