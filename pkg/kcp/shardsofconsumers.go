package kcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/lru"
)

// location is the shard on which a workspace was last known to have a binding.
type location struct {
	shard   string // empty if it is unknown, or has no name
	watched bool   // a watch of this process has seen it there
	unbound bool   // a watch has seen its last binding being deleted
}

// among returns the shards on which the workspace may be: its own, or all if that is unknown.
func (l location) among(shards []Shard) ([]Shard, error) {
	if l.shard == "" {
		return shards, nil
	}
	for _, shard := range shards {
		if shard.Name == l.shard || shard.Name == "" {
			return []Shard{shard}, nil
		}
	}
	return nil, &ShardError{Shard: l.shard, Err: ErrShardUnlisted}
}

// maxUnbound bounds how many workspaces keep their location after they have unbound. For others, all shards have to answer.
const maxUnbound = 4096

// locations has the shard of each consumer. Providers are consumers of krop's own export. Safe for concurrent use.
type locations struct {
	mu       sync.RWMutex
	bound    map[logicalcluster.Name]location
	unbound  *lru.Cache
	values   Values // nil if they are only kept in memory
	restored bool   // values had some
	unsaved  sets.Set[logicalcluster.Name]
	// placed is the version of krop's storage at which each bound workspace's shard was stored, or notStored.
	placed map[logicalcluster.Name]int64
}

// notStored is later than all versions.
const notStored = math.MaxInt64

func newLocations() *locations {
	return &locations{
		bound: map[logicalcluster.Name]location{}, unbound: lru.New(maxUnbound),
		unsaved: sets.New[logicalcluster.Name](), placed: map[logicalcluster.Name]int64{},
	}
}

func (l *locations) of(cluster logicalcluster.Name) location {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.lookUp(cluster)
}

func (l *locations) lookUp(cluster logicalcluster.Name) location {
	if found, ok := l.bound[cluster]; ok {
		return found
	}
	cached, _ := l.unbound.Get(cluster)
	found, _ := cached.(location)
	return found
}

// set records what a watch has seen.
func (l *locations) set(cluster logicalcluster.Name, now location) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.put(cluster, now)
}

// replace records the result of a read, unless something newer than old is known.
func (l *locations) replace(cluster logicalcluster.Name, old location, shard string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lookUp(cluster) == old && old.shard != shard {
		l.put(cluster, location{shard: shard})
	}
}

func (l *locations) put(cluster logicalcluster.Name, now location) {
	if now.shard != "" && (now.unbound || l.bound[cluster].shard != now.shard) {
		l.unsaved.Insert(cluster)
		l.placed[cluster] = notStored
	}
	if l.bound[cluster] = now; now.unbound {
		delete(l.bound, cluster)
		delete(l.placed, cluster)
		l.unbound.Add(cluster, now)
	}
}

// placedAfter says whether one of the workspaces that count has got its shard after a version of krop's storage.
func (l *locations) placedAfter(version int64, counts func(logicalcluster.Name) bool) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for cluster, placed := range l.placed {
		if placed > version && l.values != nil && counts(cluster) {
			return true
		}
	}
	return false
}

// Values are named values in krop's storage. etcd.Values implements it.
type Values interface {
	Put(ctx context.Context, name string, value []byte) error
	// Versions returns the names that begin with a prefix, and their versions.
	Versions(ctx context.Context, prefix string) (map[string]int64, error)
	// Delete deletes a value if it still has the version.
	Delete(ctx context.Context, name string, version int64) error
}

// ConsumerShardsFolder is where etcd has the shards of consumers, as names <consumer>,<shard> without values.
const ConsumerShardsFolder = "consumershards"

// LoadConsumerShards reads on which shards consumers were last seen. Without that, a shard that is missing from the list after a restart
// would look like consumers that have left. Call it before the client is used. A Bindings that tracks exports saves changes.
func (c *Client) LoadConsumerShards(ctx context.Context, values Values) error {
	stored, err := values.Versions(ctx, "")
	if err != nil {
		return fmt.Errorf("shards of consumers: %w", err)
	}
	l := c.locations
	l.mu.Lock()
	defer l.mu.Unlock()
	l.values, l.restored = values, len(stored) > 0
	used := sets.New[string]()
	for _, name := range slices.SortedFunc(maps.Keys(stored), func(a, b string) int { return cmp.Compare(stored[a], stored[b]) }) {
		cluster, shard, _ := strings.Cut(name, ",")
		l.bound[logicalcluster.Name(cluster)] = location{shard: shard}
		l.placed[logicalcluster.Name(cluster)] = stored[name]
		used.Insert(shard)
	}
	c.shards.mu.Lock()
	defer c.shards.mu.Unlock()
	c.shards.several = c.shards.several || len(used) > 1
	return nil
}

// save stores what has changed. It writes nothing for a kcp that has always had one shard.
func (l *locations) save(ctx context.Context, severalShards bool) error {
	l.mu.Lock()
	if l.values == nil || !severalShards && !l.restored {
		maps.DeleteFunc(l.unsaved, func(cluster logicalcluster.Name, _ sets.Empty) bool { return l.bound[cluster].shard == "" })
		l.mu.Unlock()
		return nil
	}
	changed := l.unsaved.UnsortedList()
	l.unsaved.Clear()
	l.mu.Unlock()
	for i, cluster := range changed {
		if err := l.saveOne(ctx, cluster); err != nil {
			l.mu.Lock()
			l.unsaved.Insert(changed[i:]...)
			l.mu.Unlock()
			return err
		}
	}
	return nil
}

func (l *locations) saveOne(ctx context.Context, cluster logicalcluster.Name) error {
	prefix := cluster.String() + ","
	outdated, err := l.values.Versions(ctx, prefix)
	if err != nil {
		return err
	}
	if now := l.of(cluster); now.shard != "" && !now.unbound {
		if err := l.store(ctx, cluster, prefix+now.shard); err != nil {
			return err
		}
		delete(outdated, prefix+now.shard)
	}
	for name, version := range outdated {
		err = errors.Join(err, l.values.Delete(ctx, name, version))
	}
	return err
}

// store writes the name of a workspace with its shard, and notes the version.
func (l *locations) store(ctx context.Context, cluster logicalcluster.Name, name string) error {
	if err := l.values.Put(ctx, name, nil); err != nil {
		return err
	}
	stored, err := l.values.Versions(ctx, name)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && !l.unsaved.Has(cluster) { // or else it has changed again
		l.placed[cluster] = stored[name]
	}
	return err
}
