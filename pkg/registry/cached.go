package registry

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// GetCached is Get from the watch cache, which may be a moment behind.
func (r *Records) GetCached(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	object, err := r.store.Main.Get(inCluster(ctx, key.Cluster, key.Namespace), key.Name, &metav1.GetOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, err
	}
	return AsObject(object).DeepCopy(), nil
}
