package migrate

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// checkShardsSeen blocks the migration if the API has consumers on a shard that the user can't find.
func (m *runner) checkShardsSeen(ctx context.Context, export v1alpha1.ExportKey) error {
	if err := m.kcp.CheckShards(ctx); errors.Is(err, kcp.ErrSeveralShards) {
		m.blockers.add("%v", err)
		return nil
	} else if !errors.Is(err, kcp.ErrShardsForbidden) {
		return err
	}
	advertised, err := m.kcp.AdvertisedURLs(ctx, export)
	if err != nil || len(advertised) == 0 {
		return err
	}
	bindings, err := m.kcp.BindingsTo(ctx, export)
	seen := sets.New[string]()
	for i := range bindings {
		seen.Insert(bindings[i].Shard)
	}
	if err == nil && len(seen) < len(advertised) {
		m.blockers.add("%s has consumers on other shards. Ask kcp's administrator for the ClusterRole krop-shard-reader in root", export.Name)
	}
	return err
}

// listInstances lists an API's instances on each shard that has one of the bindings.
func (m *runner) listInstances(ctx context.Context, export v1alpha1.ExportKey, resource schema.GroupVersionResource, bindings []kcp.ConsumerBinding) (objects []*unstructured.Unstructured, err error) {
	configs, err := m.kcp.WildcardConfigs(ctx, m.REST, export, bindings)
	if err != nil {
		return nil, err
	}
	for _, config := range configs {
		shard, err := dynamic.NewForConfig(config)
		if err != nil {
			return nil, err
		}
		found, err := items(shard.Resource(resource).List(ctx, metav1.ListOptions{}))
		if err != nil {
			return nil, err
		}
		objects = append(objects, found...)
	}
	return objects, nil
}
