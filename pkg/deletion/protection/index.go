package protection

import (
	"context"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/follow"
)

// Index knows which kinds have stored objects in each workspace. It follows etcd's keys with one watch, and decodes no object.
// Informers can't replace it: only all of them together could prove that a workspace has no other kind. Safe for concurrent use.
type Index struct {
	backend  *etcd.Backend
	follower *follow.Follower

	mutex sync.Mutex
	keys  *keyCounts // nil before the first load

	scanning sync.Mutex
	scanned  *keyCounts // what the last lookup has read itself; nil if none has
}

// NewIndex returns an index that is not loaded yet. Its answers are right, but slow, until Run has loaded it.
func NewIndex(backend *etcd.Backend) *Index {
	return &Index{backend: backend, follower: follow.New(backend.Client().Client, backend.Prefix())}
}

// Collections returns those of a workspace that are not empty, as of a time after the call began. That takes one read of etcd. If
// the index is not loaded or does not catch up, it takes a read of all keys.
func (x *Index) Collections(ctx context.Context, cluster logicalcluster.Name) ([]Collection, error) {
	now, err := x.follower.Revision(ctx)
	if err != nil {
		return nil, err
	}
	if !x.follower.IsFollowing() || !x.follower.Await(ctx, now) {
		return x.scan(ctx, cluster, now)
	}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	return x.keys.in(cluster), nil
}

// LastWrites has the Revision of each of the Collections of a workspace, or of all for etcd.Wildcard. It is nil if the index can't tell
// that with one read of etcd.
func (x *Index) LastWrites(ctx context.Context, cluster logicalcluster.Name) map[v1alpha1.ExportKey]int64 {
	if x == nil || !x.follower.IsFollowing() {
		return nil
	}
	if now, err := x.follower.Revision(ctx); err != nil || !x.follower.Await(ctx, now) {
		return nil
	}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	writes := map[v1alpha1.ExportKey]int64{}
	for export, count := range x.keys.workspaces[cluster] {
		writes[export] = count.lastWrite
	}
	return writes
}

// scan reads all keys. Lookups that arrive meanwhile share the next read.
func (x *Index) scan(ctx context.Context, cluster logicalcluster.Name, wanted int64) ([]Collection, error) {
	x.scanning.Lock()
	defer x.scanning.Unlock()
	if x.scanned == nil || x.scanned.revision < wanted {
		klog.FromContext(ctx).V(2).Info("index of workspaces is behind; reading all keys", "cluster", cluster)
		keys, err := countKeys(ctx, x.backend, 0)
		if err != nil {
			return nil, err
		}
		x.scanned = keys
	}
	return x.scanned.in(cluster), nil
}

// Cached is Collections without asking etcd. The answer may be outdated, and must not allow a deletion. A nil index is never loaded.
func (x *Index) Cached(cluster logicalcluster.Name) (found []Collection, loaded bool) {
	if x == nil || !x.follower.IsFollowing() {
		return nil, false
	}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	return x.keys.in(cluster), true
}

// Run loads the index and keeps it up to date until ctx ends.
func (x *Index) Run(ctx context.Context) {
	x.follower.Run(ctx, follow.Reader{Load: x.load, Observe: x.observe})
}

func (x *Index) load(ctx context.Context, revision int64) error {
	keys, err := countKeys(ctx, x.backend, revision)
	if err != nil {
		return err
	}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	x.keys = keys
	return nil
}

func (x *Index) observe(_ context.Context, _ string, event *clientv3.Event) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	x.keys.apply(event)
}
