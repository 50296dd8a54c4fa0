package kcp

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/flowcontrol"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// Reads that confirm what the watch hasn't seen are limited per export: 5 per second, 20 at once. A fresh
// binding needs one; anything more is somebody who asks for workspaces that have bound nothing.
const (
	confirmRate  = 5
	confirmBurst = 20
)

// movePatience is how long a binding that has left a shard without a deletion may take to appear in the watch of another one.
const movePatience = time.Minute

// trackedExport is an export whose bindings are followed.
type trackedExport struct {
	export   v1alpha1.ExportKey
	label    string // by which kcp shows objects to the export
	bindings *bindingStore
	reads    flowcontrol.RateLimiter
	changed  concurrent.Signal
	sending  sync.Mutex // keeps the events of all shards in order

	// The lock of the store guards the rest.
	shards map[string]*shardBindings // by name
	// clusters has each workspace's entry in shards. While it is on two shards, that is the one on which it was first.
	clusters map[logicalcluster.Name]map[string]*ConsumerBinding
	// missing are workspaces that may have instances and are not in clusters, and until when each may be moving.
	missing map[logicalcluster.Name]time.Time
	outages []string // the shards that are unavailable, as last announced
}

func newTrackedExport(bindings *bindingStore, export v1alpha1.ExportKey) *trackedExport {
	return &trackedExport{
		export: export, label: claimLabel(export), bindings: bindings,
		reads:    flowcontrol.NewTokenBucketRateLimiter(confirmRate, confirmBurst),
		shards:   map[string]*shardBindings{},
		clusters: map[logicalcluster.Name]map[string]*ConsumerBinding{},
		missing:  map[logicalcluster.Name]time.Time{},
	}
}

// change changes what is known under the lock, and sends the event that comes of it, if any, after that. What comes after Untrack is
// dropped.
func (t *trackedExport) change(do func() *Event) {
	t.sending.Lock()
	defer t.sending.Unlock()
	t.bindings.mu.Lock()
	var event *Event
	if t.bindings.exports[t.export] == t {
		event = do()
	}
	t.bindings.mu.Unlock()
	if event != nil {
		t.changed.Broadcast()
		event.Export = t.export
		t.bindings.handle(*event)
	}
}

// The callers of the following methods hold the lock of the store.

func (t *trackedExport) bound(cluster logicalcluster.Name) bool {
	for _, binding := range t.clusters[cluster] {
		if binding.Bound {
			return true
		}
	}
	return false
}

// knows says whether clusters has all bindings of a workspace.
func (t *trackedExport) knows(cluster logicalcluster.Name) bool {
	for _, binding := range t.clusters[cluster] {
		return t.shards[binding.Shard].listed
	}
	last := t.bindings.client.locations.of(cluster)
	switch own := t.shards[last.shard]; {
	case time.Now().Before(t.missing[cluster]), own == nil && last.shard != "":
		return false
	case own != nil && last.watched:
		return own.listed
	}
	for _, on := range t.shards {
		if !on.listed {
			return false
		}
	}
	return len(t.shards) > 0
}

// setShards follows the bindings on these shards, and on no others.
func (t *trackedExport) setShards(shards []Shard) {
	for name, on := range t.shards {
		if !slices.Contains(shards, on.shard) {
			on.stop()
			delete(t.shards, name)
			for cluster, bindings := range on.clusters {
				t.left(cluster, on, t.isTrial(bindings[trialName]))
			}
		}
	}
	for _, shard := range shards {
		if on := t.shards[shard.Name]; on == nil {
			t.shards[shard.Name] = newShardBindings(t, shard, t.mayIdle())
			t.shards[shard.Name].wake()
		} else if len(on.clusters) == 0 && !on.idle.Load() { // it may have been the only shard
			on.restSoon()
		}
	}
	t.offerAll()
}

// mayIdle says that hints tell of the export's first binding on a shard. krop's own exports are always watched: nothing else tells of
// a first Usage in time.
func (t *trackedExport) mayIdle() bool {
	shards, _ := t.bindings.client.shards.current()
	return len(shards) > 1 && isPublished(t.export)
}

func (t *trackedExport) stop() {
	for _, on := range t.shards {
		on.stop()
	}
	t.changed.Broadcast()
}

// offer takes a workspace's bindings from a shard, unless its known shard may still have them. A move ends by deleting those, so
// until then this is an unfinished copy, or an old one from a backup.
func (t *trackedExport) offer(cluster logicalcluster.Name, on *shardBindings) {
	known := t.shards[t.bindings.client.locations.of(cluster).shard]
	if known == nil || known == on || known.listed && len(known.clusters[cluster]) == 0 {
		t.arrived(cluster, on)
	}
}

// offerAll repeats the offers that have waited for a shard.
func (t *trackedExport) offerAll() {
	for _, on := range t.shards {
		for cluster := range on.clusters {
			if t.clusters[cluster] == nil {
				t.offer(cluster, on)
			}
		}
	}
}

// overlap names two shards that show the same workspace; nil if there are none.
func (t *trackedExport) overlap() error {
	shown := 0
	for _, on := range t.shards {
		shown += len(on.clusters)
	}
	if shown == len(t.clusters) {
		return nil
	}
	first := map[logicalcluster.Name]string{}
	for name, on := range t.shards {
		for cluster := range on.clusters {
			if other, ok := first[cluster]; ok {
				return fmt.Errorf("the shards %q and %q both show the workspace %s", other, name, cluster)
			}
			first[cluster] = name
		}
	}
	return nil
}

// arrived records that a workspace is on a shard.
func (t *trackedExport) arrived(cluster logicalcluster.Name, on *shardBindings) {
	t.clusters[cluster] = on.clusters[cluster]
	delete(t.missing, cluster)
	t.bindings.client.locations.set(cluster, location{shard: on.shard.Name, watched: true})
}

// left records that a shard no longer has bindings of a workspace. deleted says that somebody has deleted the last one.
func (t *trackedExport) left(cluster logicalcluster.Name, from *shardBindings, deleted bool) {
	delete(t.clusters, cluster)
	for _, other := range t.shards {
		if len(other.clusters[cluster]) > 0 {
			t.arrived(cluster, other)
			return
		}
	}
	_, several := t.bindings.client.shards.current()
	switch {
	case deleted && !t.bindings.hasAnyBinding(cluster):
		t.bindings.client.locations.set(cluster, location{shard: from.shard.Name, watched: true, unbound: true})
	case !deleted && several:
		t.missing[cluster] = time.Now().Add(movePatience)
		t.wake()
	}
}

// isTrial says that nobody will miss the binding's workspace.
func (t *trackedExport) isTrial(binding *ConsumerBinding) bool {
	return t.export.Name == HomeExport && binding != nil && binding.IsTrial()
}

// wake ends the backoff of all watches, and looks for bindings on the shards that had none.
func (t *trackedExport) wake() {
	for _, on := range t.shards {
		on.wake()
	}
}

// unavailable returns the errors of the shards that have consumers and are down, empty or not listed, by name.
func (t *trackedExport) unavailable() map[string]error {
	client, used := t.bindings.client, sets.New[string]()
	for name, on := range t.shards {
		if len(on.clusters) > 0 {
			used.Insert(name)
		}
	}
	for cluster := range t.missing {
		used.Insert(client.locations.of(cluster).shard)
	}
	shards, _ := client.shards.current()
	failed := t.emptyShards()
	for name := range used {
		_, unlisted := location{shard: name}.among(shards)
		if err := cmp.Or(unlisted, client.shards.checkUp(name)); err != nil && len(shards) > 0 {
			failed[name] = err
		}
	}
	return failed
}
