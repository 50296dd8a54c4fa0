package registry

import (
	"context"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
)

// StoredChild reads the nested instance that a row of a parent's inventory names. It asks no plane, so that it also works when the
// nested kind was withdrawn. A nil instance without an error proves that there is none.
func (c *Catalog) StoredChild(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (key v1alpha1.InstanceKey, nested *unstructured.Unstructured, unknown error) {
	key = v1alpha1.InstanceKey{Cluster: parent.Cluster, Namespace: row.Namespace, Name: row.Name}
	if row.Target == v1alpha1.TargetProvider {
		key.Cluster = parent.Export.Cluster
	}
	if !c.listed.Load() {
		return key, nil, stillLoading()
	}
	exports, err := c.namedIn(ctx, key.Cluster, row.Key().GroupResource.String())
	if err != nil {
		return key, nil, err
	}
	for export, storage := range exports {
		if key.Export = export; storage == nil {
			unknown = deletion.ErrNotLoaded
			continue
		}
		found, err := storage.Records.Get(ctx, key)
		switch {
		case err == nil && (row.UID == "" || row.UID == found.GetUID()):
			return key, found, nil
		case err != nil && !apierrors.IsNotFound(err) && !apierrors.IsBadRequest(err): // another provider's kind may have another scope
			return key, nil, err
		}
	}
	return key, nil, unknown
}

// namedIn is named. If several providers have the name, it leaves out those that have no instances in the workspace.
func (c *Catalog) namedIn(ctx context.Context, cluster logicalcluster.Name, name string) (map[v1alpha1.ExportKey]*Served, error) {
	found := c.named(name)
	if len(found) <= 1 || c.Index == nil {
		return found, nil
	}
	collections, err := c.Index.Collections(ctx, cluster)
	maps.DeleteFunc(found, func(export v1alpha1.ExportKey, _ *Served) bool {
		return !slices.ContainsFunc(collections, func(stored protection.Collection) bool { return stored.Export == export })
	})
	return found, err
}
