package kinds

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// Key names an object. krop's own kinds have no namespaces.
type Key struct {
	Cluster logicalcluster.Name
	Name    string
}

// KeyOf names an object that is stored, or is about to be.
func KeyOf(object metav1.Object) Key {
	return Key{Cluster: logicalcluster.From(object), Name: object.GetName()}
}

// Record is the key for registry.Records.
func (k Key) Record() v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: k.Cluster, Name: k.Name}
}

// Objects are the stored objects of the kind whose Go type is T.
type Objects[T any] struct {
	// Records has them without their type.
	Records *registry.Records

	runtime  *Runtime
	store    *kind.Store
	progress []string
}

// NewObjects gives access to a store. progress are the reasons for which an object is not Ready although nothing is wrong. Their events
// are no warnings.
func NewObjects[T any](runtime *Runtime, store *kind.Store, progress ...string) *Objects[T] {
	return &Objects[T]{Records: registry.NewRecords(v1alpha1.ExportKey{}, store, &registry.Locks{}), runtime: runtime, store: store, progress: progress}
}

func (o *Objects[T]) kind() string { return o.store.Kind.GVK().Kind }

// Get reads an object from etcd. If there is none, the error is ErrGone.
func (o *Objects[T]) Get(ctx context.Context, key Key) (*T, error) {
	stored, err := o.read(ctx, key)
	if err != nil {
		return nil, err
	}
	return v1alpha1.Decode[T](stored)
}

func (o *Objects[T]) read(ctx context.Context, key Key) (*unstructured.Unstructured, error) {
	stored, err := o.Records.Get(ctx, key.Record())
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%w: %w", ErrGone, err)
	}
	return stored, err
}

// In lists the objects of a workspace.
func (o *Objects[T]) In(ctx context.Context, cluster logicalcluster.Name) ([]*T, error) {
	stored, err := o.Records.ListIn(ctx, cluster)
	if err != nil {
		return nil, err
	}
	objects := make([]*T, len(stored))
	for i := range stored {
		if objects[i], err = v1alpha1.Decode[T](&stored[i]); err != nil {
			return nil, err
		}
	}
	return objects, nil
}

// DeleteWithProvider deletes an object that nothing uses, by force. It fails unless the provider IsGone. Finalizers hold the object until
// a pass calls Release.
func (o *Objects[T]) DeleteWithProvider(ctx context.Context, object metav1.Object, provider Provider) error {
	facts := provider.Facts()
	return deletion.Run(facts, func() error {
		err := o.Records.DeleteExactly(ctx, KeyOf(object).Record(), object.GetUID())
		if err == nil {
			klog.FromContext(ctx).Info(strings.ToLower(o.kind())+" deleted", "reason", facts.Cause)
		}
		return err
	})
}

// Release takes krop's finalizer off an object that is being deleted. If the provider IsGone, the others go too: nobody can reach the
// object any more to take them off.
func (o *Objects[T]) Release(ctx context.Context, object metav1.Object, provider Provider) error {
	stored, err := o.Records.Get(ctx, KeyOf(object).Record())
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil || stored.GetUID() != object.GetUID() || stored.GetDeletionTimestamp() == nil:
		return err
	case provider.IsGone():
		stored.SetFinalizers(nil)
	case !slices.Contains(stored.GetFinalizers(), v1alpha1.Finalizer):
		return nil
	}
	return o.Records.Finalize(ctx, stored)
}

// IsForced says whether an object is to be deleted whatever still needs it.
func IsForced(object metav1.Object) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationForceDelete] == "true"
}
