package registry

import (
	"context"
	"strconv"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// AsCreated reads the first version of an object that was created after a revision of the store's backend. It returns nil for an older or
// missing object, and fails with ResourceExpired if etcd has compacted that version.
func (r *Records) AsCreated(ctx context.Context, backend *etcd.Backend, key v1alpha1.InstanceKey, after int64) (*unstructured.Unstructured, error) {
	created, _, err := r.revisions(ctx, backend, key)
	if err != nil || created <= after {
		return nil, err
	}
	list, err := r.listWith(etcd.WithoutCache(inCluster(ctx, key.Cluster, key.Namespace)), metainternalversion.ListOptions{
		FieldSelector:   fields.OneTermEqualSelector(metav1.ObjectNameField, key.Name),
		ResourceVersion: strconv.FormatInt(created, 10), ResourceVersionMatch: metav1.ResourceVersionMatchExact,
	})
	if err != nil || len(list.Items) == 0 {
		return nil, err
	}
	return list.Items[0].DeepCopy(), nil
}

// IsCurrent says whether etcd still has this version of an object. That costs less than reading it again.
func (r *Records) IsCurrent(ctx context.Context, backend *etcd.Backend, object *unstructured.Unstructured) (bool, error) {
	_, written, err := r.revisions(ctx, backend, KeyOf(r.export, object))
	return err == nil && strconv.FormatInt(written, 10) == object.GetResourceVersion(), err
}

func (r *Records) revisions(ctx context.Context, backend *etcd.Backend, key v1alpha1.InstanceKey) (created, written int64, _ error) {
	stored, err := r.store.Main.KeyFunc(inCluster(ctx, key.Cluster, key.Namespace), key.Name)
	if err != nil {
		return 0, 0, err
	}
	return backend.Revisions(ctx, stored)
}
