package etcd

import (
	"context"
	"fmt"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// pageSize keeps an answer of etcd below 100 MiB, also with objects of the largest size.
const pageSize = 64

// maxPages lets pages grow for very many keys: etcd counts all remaining ones for each page.
const maxPages = 500

// ObjectKey is the key of an API object, taken apart.
type ObjectKey struct {
	ExportCluster logicalcluster.Name
	Resource      schema.GroupResource
	Cluster       logicalcluster.Name
	// Namespace is empty if the kind has none.
	Namespace, Name string
}

// ParseKey tells the keys of API objects (see Keys) from krop's other ones. It takes what follows the prefix and its slash.
func ParseKey(key string) (object ObjectKey, is bool) {
	parts := strings.Split(key, "/")
	if len(parts) != 5 && len(parts) != 6 {
		return ObjectKey{}, false
	}
	object = ObjectKey{
		ExportCluster: logicalcluster.Name(parts[0]), Resource: schema.GroupResource{Group: parts[1], Resource: parts[2]},
		Cluster: logicalcluster.Name(parts[3]), Name: parts[len(parts)-1],
	}
	if len(parts) == 6 {
		object.Namespace = parts[4]
	}
	isResource := strings.Contains(object.Resource.Group, ".") && !strings.Contains(object.Resource.Resource, ".")
	return object, isResource && ValidateCluster(object.ExportCluster) == nil && ValidateCluster(object.Cluster) == nil
}

// Each calls handle with all keys, as ParseKey takes them, and with their decrypted values, all of one revision. It fails with
// ErrUndecryptable rather than leave an object out.
func (b *Backend) Each(ctx context.Context, handle func(key string, value []byte)) error {
	return b.eachStored(ctx, func(key string, stored *mvccpb.KeyValue) (err error) {
		plain := stored.Value
		if object, is := ParseKey(key); is {
			if plain, _, err = b.decrypt(ctx, object.Resource, stored); err != nil {
				return err
			}
		}
		handle(key, plain)
		return nil
	})
}

// Revisions are those at which an object was created and last written; 0 if there is none. It takes a key of Keys, and decodes nothing.
func (b *Backend) Revisions(ctx context.Context, key string) (created, written int64, _ error) {
	answer, err := b.client.KV.Get(ctx, b.prefix+key, clientv3.WithKeysOnly())
	if err != nil {
		return 0, 0, fmt.Errorf("reading %s from etcd: %w", key, err)
	}
	if len(answer.Kvs) == 0 {
		return 0, 0, nil
	}
	return answer.Kvs[0].CreateRevision, answer.Kvs[0].ModRevision, nil
}

// eachStored reads page by page, all at the revision of the first.
func (b *Backend) eachStored(ctx context.Context, handle func(key string, stored *mvccpb.KeyValue) error) error {
	prefix := b.prefix + "/"
	end := clientv3.GetPrefixRangeEnd(prefix)
	var revision, keys int64
	for key := prefix; ; {
		page, err := b.client.KV.Get(ctx, key, clientv3.WithRange(end), clientv3.WithLimit(max(pageSize, keys/maxPages)), clientv3.WithRev(revision))
		if err != nil {
			return fmt.Errorf("reading from etcd: %w", err)
		}
		for _, stored := range page.Kvs {
			if err := handle(strings.TrimPrefix(string(stored.Key), prefix), stored); err != nil {
				return err
			}
		}
		if !page.More {
			return nil
		}
		key = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		if revision == 0 {
			revision, keys = page.Header.Revision, page.Count
		}
	}
}
