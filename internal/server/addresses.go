package server

import (
	"context"
	"path"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
	"go.opendefense.cloud/krop/pkg/storage/follow"
)

// followAddresses tells the gate what other replicas open and close, until ctx ends.
func (k *krop) followAddresses(ctx context.Context) {
	follow.New(k.storage.Client().Client, path.Join(k.storage.Prefix(), addresses.Folder)).Run(ctx, follow.Reader{
		Load: func(ctx context.Context, _ int64) error { return k.addresses.Reload(ctx) },
		Observe: func(_ context.Context, name string, event *clientv3.Event) {
			k.addresses.Observe(name, event.Kv.Value, event.Kv.ModRevision)
		},
	})
}

// servedResource is one that a shard can be asked for, to see whether it reaches an export.
func (k *krop) servedResource(export v1alpha1.ExportKey) (schema.GroupVersionResource, bool) {
	served, isServed := k.catalog.Lookup(export)
	if !isServed {
		return schema.GroupVersionResource{}, false
	}
	return served.Kind.GVR(), true
}
