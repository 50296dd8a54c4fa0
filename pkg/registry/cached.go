package registry

import (
	"cmp"
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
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

// AwaitCached returns once GetCached is not behind any of these objects. A list may come from etcd, if the cache is slow or has just
// started. It fails if the cache does not catch up within seconds.
func (r *Records) AwaitCached(ctx context.Context, listed []unstructured.Unstructured) error {
	if len(listed) == 0 {
		return nil
	}
	newest := slices.MaxFunc(listed, func(a, b unstructured.Unstructured) int {
		x, y := a.GetResourceVersion(), b.GetResourceVersion() // revisions of etcd, in decimal
		return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y))
	})
	key := KeyOf(r.export, &newest)
	_, err := r.store.Main.Get(inCluster(ctx, key.Cluster, key.Namespace), key.Name, &metav1.GetOptions{ResourceVersion: newest.GetResourceVersion()})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
