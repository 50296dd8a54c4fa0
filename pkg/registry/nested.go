package registry

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// StoredChild reads the nested instance that a row of a parent's inventory names. It asks no plane, so that it also works when the
// nested kind was withdrawn. A nil instance without an error proves that there is none.
func (c *Catalog) StoredChild(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (key v1alpha1.InstanceKey, nested *unstructured.Unstructured, unknown error) {
	key = v1alpha1.InstanceKey{Cluster: parent.Cluster, Namespace: row.Namespace, Name: row.Name}
	if row.Target == v1alpha1.TargetProvider {
		key.Cluster = parent.Export.Cluster
	}
	if !c.listed.Load() {
		return key, nil, TryAgain("the blueprints are still being loaded")
	}
	for export, storage := range c.named(row.Key().GroupResource.String()) {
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

// named returns the storage of the exports of a name, of all providers. It is nil while a blueprint is being loaded.
func (c *Catalog) named(name string) map[v1alpha1.ExportKey]*Served {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	found := map[v1alpha1.ExportKey]*Served{}
	for export, entry := range c.exports {
		if export.Name == name {
			found[export] = entry.storage
		}
	}
	return found
}
