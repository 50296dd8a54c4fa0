package instance

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

var errDefaultInstance = errors.New("it can't be deleted: the provider gives each workspace this instance. It goes with the APIBinding")

// keepDefaultMark lets no update remove the mark, as kubectl replace would.
func keepDefaultMark(instance, old *unstructured.Unstructured) {
	if old != nil && engine.WasCreatedByKrop(old) {
		v1alpha1.Annotate(instance, v1alpha1.AnnotationDefaultInstance, "true")
	}
}

// checkNotDefault rejects the deletion of an instance that krop would create again, without its data. That ends with the field, with
// the binding, and when the blueprint is being deleted.
func (r *REST) checkNotDefault(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured) error {
	if key.Name != r.programs.Current().DefaultInstance || !engine.WasCreatedByKrop(instance) || instance.GetDeletionTimestamp() != nil {
		return nil
	}
	leave, err := r.gate.Enter()
	if err != nil {
		return nil //nolint:nilerr // the gate is closed while the blueprint is being deleted
	}
	leave()
	if r.config.Bindings != nil {
		lasting, unknown, _ := r.config.Bindings.LastingAmong(ctx, key.Export, sets.New(key.Cluster))
		if len(unknown) > 0 {
			return registry.TryAgain("the workspace's APIBinding can't be read now")
		}
		if !lasting[key.Cluster] {
			return nil
		}
	}
	return apierrors.NewConflict(r.DefaultQualifiedResource, key.Name, errDefaultInstance)
}
