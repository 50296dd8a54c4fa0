package registry

import (
	"context"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
)

// EditMetadata changes the metadata of a stored object, also what is reserved, and returns the object; nil if it is gone. edit may be called
// several times. If it changes nothing, nothing is written.
func (r *Records) EditMetadata(ctx context.Context, key v1alpha1.InstanceKey, edit func(*unstructured.Unstructured)) (stored *unstructured.Unstructured, err error) {
	err = retry.OnConflict(retry.DefaultRetry, func() (err error) {
		if stored, err = r.Get(ctx, key); err != nil {
			return err
		}
		edited := stored.DeepCopy()
		if edit(edited); apiequality.Semantic.DeepEqual(edited.Object["metadata"], stored.Object["metadata"]) {
			return nil
		}
		written, _, err := r.store.Main.Update(writing(ctx, edited), key.Name, rest.DefaultUpdatedObjectInfo(edited),
			rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		stored = AsObject(written)
		return err
	})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return stored, err
}
