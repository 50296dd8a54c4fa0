package footprint

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apiserver/pkg/storage/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// The ledger follows etcd, since no watch cache has the objects of an API that is withdrawn or still loading.

func (b *Budget) load(ctx context.Context, revision int64) error {
	objects := map[etcd.ObjectKey]measured{}
	err := b.config.Backend.Each(ctx, func(path string, plain []byte) {
		if key, is := parseCached(path); is {
			objects[key] = measure(key, plain)
		}
	})
	if err != nil {
		return err
	}
	b.ledger.replace(objects, revision)
	b.loaded.Store(true)
	b.reportUnusedBudgets(ctx)
	return nil
}

func (b *Budget) observe(ctx context.Context, path string, event *clientv3.Event) {
	if key, is := parseCached(path); is {
		b.ledger.observe(key, b.measureEvent(ctx, key, event), event.Kv.ModRevision)
	}
}

func (b *Budget) measureEvent(ctx context.Context, key etcd.ObjectKey, event *clientv3.Event) measured {
	if event.Type == clientv3.EventTypeDelete {
		return measured{}
	}
	transformer := b.config.Encryption.TransformerForResource(key.Resource)
	plain, _, err := transformer.TransformFromStorage(ctx, event.Kv.Value, value.DefaultContext(event.Kv.Key))
	if err != nil { // its watch cache reports that, and one object must not end the count of all others
		return measured{bytes: objectBytes + int64(len(event.Kv.Value))}
	}
	return measure(key, plain)
}

// parseCached accepts the keys of API objects, but not those of etcd.Blobs, which krop doesn't keep in memory.
func parseCached(path string) (etcd.ObjectKey, bool) {
	object, is := etcd.ParseKey(path)
	isBlob := object.Resource.Group == v1alpha1.GroupVersion.Group && object.Cluster == object.ExportCluster && object.Namespace != ""
	return object, is && !isBlob
}
