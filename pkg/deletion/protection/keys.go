package protection

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// keysPerRead bounds the memory of etcd, which loads values even if it only returns keys.
const keysPerRead = 500

// Collection is the stored objects of one kind in one workspace.
type Collection struct {
	Export  v1alpha1.ExportKey
	Cluster logicalcluster.Name
	// Revision is that of the last write to it, so that a cache which has reached it lacks nothing. 0 if it is not known.
	Revision int64
}

// keyCounts are the collections in etcd.
type keyCounts struct {
	root string
	// revision is that at which they were read.
	revision int64
	// workspaces also has the sums of all, under etcd.Wildcard.
	workspaces map[logicalcluster.Name]map[v1alpha1.ExportKey]keyCount
}

type keyCount struct {
	keys      int
	lastWrite int64
}

// countKeys reads all keys, page by page, at one revision; 0 for the current one.
func countKeys(ctx context.Context, backend *etcd.Backend, revision int64) (*keyCounts, error) {
	c := &keyCounts{root: backend.Prefix() + "/", revision: revision, workspaces: map[logicalcluster.Name]map[v1alpha1.ExportKey]keyCount{}}
	for from := c.root; ; {
		page, err := backend.Client().KV.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(c.root)),
			clientv3.WithKeysOnly(), clientv3.WithLimit(keysPerRead), clientv3.WithRev(c.revision))
		if err != nil {
			return nil, fmt.Errorf("reading the keys in etcd: %w", err)
		}
		if c.revision == 0 {
			c.revision = page.Header.Revision
		}
		for _, stored := range page.Kvs {
			c.add(stored, 1)
		}
		if !page.More {
			return c, nil
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

// apply counts the event of a watch.
func (c *keyCounts) apply(event *clientv3.Event) {
	switch {
	case event.IsCreate():
		c.add(event.Kv, 1)
	case event.IsModify():
		c.add(event.Kv, 0)
	default:
		c.add(event.Kv, -1)
	}
}

// add records a write that changes the number of keys by delta.
func (c *keyCounts) add(written *mvccpb.KeyValue, delta int) {
	object, isObject := etcd.ParseKey(strings.TrimPrefix(string(written.Key), c.root))
	if !isObject {
		return
	}
	export := v1alpha1.ExportKey{Cluster: object.ExportCluster, Name: object.Resource.String()}
	for _, cluster := range []logicalcluster.Name{object.Cluster, etcd.Wildcard} {
		kinds := c.workspaces[cluster]
		if kinds == nil {
			kinds = map[v1alpha1.ExportKey]keyCount{}
			c.workspaces[cluster] = kinds
		}
		kinds[export] = keyCount{keys: kinds[export].keys + delta, lastWrite: max(kinds[export].lastWrite, written.ModRevision)}
		if kinds[export].keys == 0 {
			delete(kinds, export)
		}
		if len(kinds) == 0 {
			delete(c.workspaces, cluster)
		}
	}
}

// in returns the collections of a workspace. They are sorted, so that messages name users in the same order each time.
func (c *keyCounts) in(cluster logicalcluster.Name) (found []Collection) {
	for export, count := range c.workspaces[cluster] {
		found = append(found, Collection{Export: export, Cluster: cluster, Revision: count.lastWrite})
	}
	slices.SortFunc(found, func(a, b Collection) int { return strings.Compare(a.Export.String(), b.Export.String()) })
	return found
}
