package protection

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	"k8s.io/apimachinery/pkg/util/wait"
	etcdstorage "k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/feature"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/concurrent"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

const (
	// catchUpTime is how long a lookup waits for the watch, before it reads all keys itself. The watch usually needs a millisecond.
	catchUpTime = 2 * time.Second
	// progressPause is how often a waiting lookup asks for the watch's progress. etcd drops the request while the watch is behind.
	progressPause = 50 * time.Millisecond
	// reloadPause is between the end of a watch and the next load.
	reloadPause = time.Second
)

// Index knows which kinds have stored objects in each workspace. It follows etcd's keys with one watch, and decodes no object.
// Informers can't replace it: only all of them together could prove that a workspace has no other kind. Safe for concurrent use.
type Index struct {
	backend *etcd.Backend

	mutex   sync.Mutex
	keys    *keyCounts        // nil while there is no watch
	changed concurrent.Signal // of keys

	scanning sync.Mutex
	scanned  *keyCounts // what the last lookup has read itself; nil if none has
}

// NewIndex returns an index that is not loaded yet. Its answers are right, but slow, until Run has loaded it.
func NewIndex(backend *etcd.Backend) *Index {
	return &Index{backend: backend}
}

// Collections returns those of a workspace that are not empty, as of a time after the call began. That takes one read of etcd. If
// the index is not loaded or does not catch up, it takes a read of all keys.
func (x *Index) Collections(ctx context.Context, cluster logicalcluster.Name) ([]Collection, error) {
	now, err := x.backend.Client().KV.Get(ctx, rootOf(x.backend))
	if err != nil {
		return nil, fmt.Errorf("reading the revision of etcd: %w", err)
	}
	if found, ok := x.await(ctx, cluster, now.Header.Revision); ok {
		return found, nil
	}
	return x.scan(ctx, cluster, now.Header.Revision)
}

// scan reads all keys. Lookups that arrive meanwhile share the next read.
func (x *Index) scan(ctx context.Context, cluster logicalcluster.Name, wanted int64) ([]Collection, error) {
	x.scanning.Lock()
	defer x.scanning.Unlock()
	if x.scanned == nil || x.scanned.revision < wanted {
		klog.FromContext(ctx).V(2).Info("index of workspaces is behind; reading all keys", "cluster", cluster)
		keys, err := countKeys(ctx, x.backend)
		if err != nil {
			return nil, err
		}
		x.scanned = keys
	}
	return x.scanned.in(cluster), nil
}

// Cached is Collections without asking etcd. The answer may be outdated, and must not allow a deletion. A nil index is never loaded.
func (x *Index) Cached(cluster logicalcluster.Name) (found []Collection, loaded bool) {
	if x == nil {
		return nil, false
	}
	found, revision, _ := x.read(cluster)
	return found, revision > 0
}

// read returns the revision 0 if the index is not loaded.
func (x *Index) read(cluster logicalcluster.Name) (found []Collection, revision int64, changed <-chan struct{}) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if x.keys == nil {
		return nil, 0, x.changed.Changed()
	}
	return x.keys.in(cluster), x.keys.revision, x.changed.Changed()
}

// await reads the index once it has reached a revision.
func (x *Index) await(ctx context.Context, cluster logicalcluster.Name, wanted int64) (found []Collection, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	for {
		found, revision, changed := x.read(cluster)
		if revision >= wanted {
			return found, true
		}
		if revision == 0 {
			return nil, false
		}
		requested := x.requestProgress(ctx)
		select {
		case <-ctx.Done():
			return nil, false
		case <-changed:
		case <-time.After(progressPause):
			if !requested { // only a write of krop's would move the watch on
				return nil, false
			}
		}
	}
}

// requestProgress makes the watch report its revision, since the last write may have been to a key that is not krop's. Old releases
// of etcd may report a revision before its events, and are not asked.
func (x *Index) requestProgress(ctx context.Context) (requested bool) {
	return feature.DefaultFeatureSupportChecker.Supports(etcdstorage.RequestWatchProgress) &&
		x.backend.Client().RequestProgress(onOwnStream(ctx)) == nil
}

// onOwnStream keeps other watches from delaying reports of progress: etcd's client has one stream for each set of metadata.
func onOwnStream(ctx context.Context) context.Context {
	return clientv3.WithRequireLeader(metadata.NewOutgoingContext(ctx, metadata.Pairs("krop-cache", "index")))
}

// Run loads the index and keeps it up to date until ctx ends.
func (x *Index) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := x.follow(ctx); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Info("index of workspaces is loaded again", "err", err)
		}
	}, reloadPause)
}

func (x *Index) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys, err := countKeys(ctx, x.backend)
	if err != nil {
		return err
	}
	// The watch repeats the revision that was read: etcd reports no progress of one that begins in the future.
	responses := x.backend.Client().Watch(onOwnStream(ctx), keys.root, clientv3.WithPrefix(), clientv3.WithRev(keys.revision))
	x.change(func() { x.keys = keys })
	defer x.change(func() { x.keys = nil })
	for response := range responses {
		if err := response.Err(); err != nil {
			return fmt.Errorf("watching the keys in etcd: %w", err)
		}
		x.change(func() { keys.apply(response) })
	}
	return nil
}

func (x *Index) change(do func()) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	do()
	x.changed.Broadcast()
}
