package registry

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

var (
	_ rest.Getter         = &StatusREST{}
	_ rest.TableConvertor = &StatusREST{}
	_ rest.Getter         = &ReadOnlyREST{}
	_ rest.Lister         = &ReadOnlyREST{}
	_ rest.Watcher        = &ReadOnlyREST{}
)

// StatusREST serves a status subresource that users can only read.
type StatusREST struct {
	rest.Storage
	rest.Getter
	rest.TableConvertor
}

// NewStatusREST makes the status subresource of a kind.
func NewStatusREST(main rest.StandardStorage) *StatusREST { return &StatusREST{main, main, main} }

// Destroy implements rest.Storage. The store belongs to the main resource.
func (*StatusREST) Destroy() {}

// ReadOnlyREST serves a kind that only krop writes. Other verbs are answered with 405.
type ReadOnlyREST struct {
	rest.Storage
	rest.Getter
	rest.Lister
	rest.Watcher
}

// NewReadOnlyREST serves what is in the store.
func NewReadOnlyREST(store *kind.Store) *ReadOnlyREST {
	return &ReadOnlyREST{store.Main, store.Main, store.Main, store.Main}
}

// Destroy implements rest.Storage. The store belongs to whoever opened it.
func (*ReadOnlyREST) Destroy() {}

// DeleteEach is DeleteCollection for a storage of a cluster-scoped kind whose Delete has checks of its own.
func DeleteEach(ctx context.Context, storage rest.StandardStorage, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	listed, err := storage.List(ctx, listOptions)
	if err != nil {
		return nil, err
	}
	for _, object := range listed.(*unstructured.UnstructuredList).Items { // as kind.NewStore makes lists
		if _, _, err := storage.Delete(ctx, object.GetName(), validate, options.DeepCopy()); err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return listed, nil
}

// Mutation writes an object to a store, and lets Mutate change the object after validation, right before it is stored. The store
// has no hook for that: its validation functions get copies of the object. Mutation calls Mutate from there, with the original
// object. A test in pkg/registry/kind checks that the store still behaves like this.
//
// What Mutate has made of the object has to fit into the workspace's memory budget.
type Mutation struct {
	Store *genericregistry.Store
	// Mutate may change the object and reject the request. old is what is stored now; nil for a create.
	Mutate func(ctx context.Context, object, old *unstructured.Unstructured) error
	// Object is the one that is about to be stored. Create and Update set it.
	Object *unstructured.Unstructured
}

// Create is the store's. It applies generateName itself, since the store would try names on copies of the object.
func (m *Mutation) Create(ctx context.Context, object *unstructured.Unstructured, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (stored runtime.Object, err error) {
	room := footprint.Begin(m.Store, options != nil && len(options.DryRun) > 0)
	defer func() { room.End(stored) }()
	ownkind.EnsureName(object)
	m.Object = object
	return m.Store.Create(ctx, object, m.afterCreate(room, validate), options)
}

// Update is the store's.
func (m *Mutation) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (stored runtime.Object, created bool, err error) {
	room := footprint.Begin(m.Store, options != nil && len(options.DryRun) > 0)
	defer func() { room.End(stored) }()
	info = rest.WrapUpdatedObjectInfo(info, func(_ context.Context, object, _ runtime.Object) (runtime.Object, error) {
		m.Object = AsObject(object)
		return object, nil
	})
	return m.Store.Update(ctx, name, info, m.afterCreate(room, createValidation), func(ctx context.Context, copied, old runtime.Object) error {
		if updateValidation != nil {
			if err := updateValidation(ctx, copied, old); err != nil {
				return err
			}
		}
		return m.mutate(ctx, room, AsObject(old))
	}, forceAllowCreate, options)
}

func (m *Mutation) afterCreate(room *footprint.Write, validate rest.ValidateObjectFunc) rest.ValidateObjectFunc {
	return func(ctx context.Context, copied runtime.Object) error {
		if validate != nil {
			if err := validate(ctx, copied); err != nil {
				return err
			}
		}
		return m.mutate(ctx, room, nil)
	}
}

func (m *Mutation) mutate(ctx context.Context, room *footprint.Write, old *unstructured.Unstructured) error {
	budget.ReleaseCPUSlot(ctx) // from here on, the request waits for planes
	if err := m.Mutate(ctx, m.Object, old); err != nil {
		return err
	}
	return room.Admit(ctx, m.Object, old)
}
