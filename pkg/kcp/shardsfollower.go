package kcp

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/keyed"
)

var (
	shardUp = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "kcp", Name: "shard_up",
		Help:           "1 if a shard of kcp answers; 0 if it doesn't, or has consumers and is empty or not listed. Absent if kcp has one shard.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"shard"})

	registerShardUp = sync.OnceFunc(func() { legacyregistry.MustRegister(shardUp) })
)

// shardFollower passes changes of the shards on to all tracked exports. Only its own goroutine uses it.
type shardFollower struct {
	*bindingStore
	probes keyed.Group[Shard]
	hints  keyed.Group[logicalcluster.Name]
	up     map[Shard]bool     // as last passed on
	gauges map[string]float64 // as last set
}

// followShards follows kcp's shards until stop is called.
func (b *bindingStore) followShards() (stop context.CancelFunc) {
	registerShardUp()
	ctx, stop := context.WithCancel(context.Background())
	go b.client.watchShards(ctx)
	go wait.UntilWithContext(ctx, b.saveLocations, savePeriod)
	go (&shardFollower{bindingStore: b}).run(ctx)
	return stop
}

// savePeriod is how soon the shard of a new consumer is stored.
const savePeriod = 500 * time.Millisecond

func (b *bindingStore) saveLocations(ctx context.Context) {
	_, several := b.client.shards.current()
	if err := b.client.locations.save(ctx, several); err != nil && ctx.Err() == nil {
		klog.FromContext(ctx).Error(err, "the shards of consumers can't be stored; trying again")
		_ = concurrent.Sleep(ctx, healthTimeout)
	}
}

func (f *shardFollower) run(ctx context.Context) {
	for ctx.Err() == nil {
		changed, tracking := f.client.ShardsChanged(), f.tracking.Changed()
		shards, several := f.client.shards.current()
		f.passOn(shards)
		if several {
			f.probes.Set(ctx, shards, f.probe)
			f.hints.Set(ctx, f.providers(), f.followHints)
			f.checkOverlap(ctx)
		}
		f.report(several)
		select {
		case <-changed:
		case <-tracking:
		case <-time.After(healthPeriod):
		case <-ctx.Done():
		}
	}
}

// passOn starts and stops the watches of bindings, and sends events about the consumers that a change concerns.
func (f *shardFollower) passOn(shards []Shard) {
	before := f.up
	f.up = map[Shard]bool{}
	for _, shard := range shards {
		f.up[shard] = f.client.shards.checkUp(shard.Name) == nil
	}
	if maps.Equal(before, f.up) {
		return
	}
	for _, tracked := range f.allTracked() {
		var events []Event
		tracked.change(func() *Event {
			latest, _ := f.client.shards.current() // Track may have used a newer list
			if tracked.setShards(latest); len(before) > 0 {
				events = f.resume(tracked, before)
			}
			return nil
		})
		tracked.changed.Broadcast()
		for _, event := range events {
			tracked.change(func() *Event { return &event })
		}
	}
}

// resume wakes the watches of shards that have recovered, and returns the events for a change. The caller holds the lock.
func (f *shardFollower) resume(tracked *trackedExport, before map[Shard]bool) []Event {
	events := []Event{{Type: ExportChanged}}
	for cluster := range tracked.missing {
		events = append(events, Event{Type: BindingRemoved, Cluster: cluster})
	}
	for _, on := range tracked.shards {
		if wasUp, wasListed := before[on.shard]; wasListed && !wasUp && f.up[on.shard] {
			on.wake()
			for cluster := range on.clusters {
				events = append(events, Event{Type: BindingChanged, Cluster: cluster})
			}
		}
	}
	return events
}

// probe uses krop's own export, which depends on no provider.
func (f *shardFollower) probe(ctx context.Context, shard Shard) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		for _, tracked := range f.allTracked() {
			if tracked.export.Name == HomeExport {
				f.client.probeHealth(ctx, shard, tracked.export)
			}
		}
		f.client.retryConfigured(ctx, shard)
	}, healthPeriod)
}

func (f *shardFollower) providers() (workspaces []logicalcluster.Name) {
	for _, tracked := range f.allTracked() {
		if isPublished(tracked.export) {
			workspaces = append(workspaces, tracked.export.Cluster)
		}
	}
	return workspaces
}

// checkOverlap finds an address that leads to another shard. The consumers on its own shard would look absent.
func (f *shardFollower) checkOverlap(ctx context.Context) {
	var overlap error
	f.mu.RLock()
	for _, tracked := range f.exports {
		overlap = cmp.Or(overlap, tracked.overlap())
	}
	f.mu.RUnlock()
	if was := f.client.shards.overlap.Swap(overlap != nil); overlap != nil && !was {
		klog.FromContext(ctx).Info("warning: orphans don't expire now; unless the workspace is being moved, check the shards' routers", "reason", overlap.Error())
	}
}

// report sets the gauges, and sends an event for each export whose unavailable shards have changed.
func (f *shardFollower) report(several bool) {
	gauges := map[string]float64{}
	for shard, up := range f.up {
		if several && up {
			gauges[shard.Name] = 1
		} else if several {
			gauges[shard.Name] = 0
		}
	}
	for _, tracked := range f.allTracked() {
		tracked.change(func() *Event {
			before := tracked.outages
			tracked.outages = slices.Sorted(maps.Keys(tracked.unavailable()))
			for _, name := range tracked.outages {
				gauges[name] = 0
			}
			if slices.Equal(before, tracked.outages) {
				return nil
			}
			return &Event{Type: ExportChanged}
		})
	}
	for name := range sets.KeySet(f.gauges).Difference(sets.KeySet(gauges)) {
		shardUp.DeleteLabelValues(name)
	}
	for name, value := range gauges {
		shardUp.WithLabelValues(name).Set(value)
	}
	f.gauges = gauges
}
