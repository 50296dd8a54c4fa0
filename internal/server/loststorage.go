package server

import (
	"context"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// lostStoragePause is how long krop waits before it asks again, if kcp has not told it the providers.
const lostStoragePause = 5 * time.Second

// warnOfLostStorage logs an error if the storage is empty although krop has published APIs. It returns once that is known.
func (h *home) warnOfLostStorage(ctx context.Context) {
	if !h.storage.StartedEmpty {
		return
	}
	_ = wait.PollUntilContextCancel(ctx, lostStoragePause, true, func(ctx context.Context) (bool, error) {
		lost, err := h.isStorageLost(ctx)
		if lost && err == nil {
			klog.FromContext(ctx).Error(nil, "the storage is empty, but providers have APIs that krop has published: "+
				"check --data-dir, --etcd-servers and --etcd-prefix, or stop krop and run krop restore", "prefix", h.storage.Prefix())
		}
		return err == nil, nil
	})
}

func (h *home) isStorageLost(ctx context.Context) (bool, error) {
	providers, err := h.kcp.publisher.BindingsTo(ctx, h.export)
	if err != nil {
		return false, err
	}
	published := slices.ContainsFunc(providers, func(provider kcp.ConsumerBinding) bool {
		if provider.Cluster == h.export.Cluster {
			return false
		}
		exports, err := h.kcp.publisher.Exports(ctx, provider.Cluster)
		return err == nil && len(exports) > 0 // a provider may have given krop no rights
	})
	if !published {
		return false, nil
	}
	return h.storage.isEmpty(ctx) // the first blueprint may have come since the start
}

// warnOfEarlierHome logs an error if all blueprints were stored for another workspace of krop. It returns once that is known.
func (h *home) warnOfEarlierHome(ctx context.Context) {
	_ = wait.PollUntilContextCancel(ctx, lostStoragePause, true, func(ctx context.Context) (bool, error) {
		earlier, err := h.earlierHome(ctx)
		if earlier != "" && err == nil {
			klog.FromContext(ctx).Error(nil, "the stored blueprints belong to an earlier workspace of krop, and are not served: "+
				"check --workspace, restore kcp with that workspace, or have the blueprints applied again", "cluster", earlier)
		}
		return err == nil, nil
	})
}

// earlierHome is empty if the current workspace has blueprints, or if no other has any.
func (h *home) earlierHome(ctx context.Context) (earlier logicalcluster.Name, _ error) {
	own := etcd.Keys{ExportCluster: h.export.Cluster, GroupResource: v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions").GroupResource()}
	stored, err := h.storage.Client().KV.Get(ctx, h.storage.Prefix()+own.Prefix(), clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || stored.Count > 0 {
		return "", err
	}
	err = h.storage.Each(ctx, func(key string, _ []byte) {
		if object, is := etcd.ParseKey(key); is && object.Resource == own.GroupResource && object.ExportCluster != own.ExportCluster {
			earlier = object.ExportCluster
		}
	})
	return earlier, err
}
