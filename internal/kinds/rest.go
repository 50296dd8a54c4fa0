package kinds

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
)

var _ rest.StandardStorage = &REST[metav1.PartialObjectMetadata]{}

// REST admits and stores the objects of a kind.
type REST[T any] struct {
	*genericregistry.Store
	objects   *Objects[T]
	count     *budget.Bound
	admission func() Admission[T]
	defaults  []rest.TransformFunc
}

// NewREST serves the objects. count bounds their number in a workspace. admission is called once for each request. defaults complete an
// update from the stored object, before the two are compared.
func NewREST[T any](objects *Objects[T], count *budget.Bound, admission func() Admission[T], defaults ...rest.TransformFunc) *REST[T] {
	return &REST[T]{Store: objects.store.Main, objects: objects, count: count, admission: admission, defaults: defaults}
}

// Create implements rest.Creater.
func (r *REST[T]) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	return r.write(ctx, options.DryRun, func(m *registry.Mutation) (runtime.Object, error) {
		return m.Create(ctx, registry.AsObject(object), validate, options)
	})
}

// Update implements rest.Updater.
func (r *REST[T]) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (stored runtime.Object, created bool, err error) {
	stored, err = r.write(ctx, options.DryRun, func(m *registry.Mutation) (stored runtime.Object, err error) {
		stored, created, err = m.Update(ctx, name, rest.WrapUpdatedObjectInfo(info, r.defaults...), createValidation, updateValidation, forceAllowCreate, options)
		return stored, err
	})
	return stored, created, err
}

func (r *REST[T]) write(ctx context.Context, dryRun []string, store func(*registry.Mutation) (runtime.Object, error)) (stored runtime.Object, err error) {
	admission := r.admission()
	w := &Write[T]{Finish: func(_ context.Context, stored runtime.Object, err error) (runtime.Object, error) { return stored, err }}
	admit := func(ctx context.Context, object, old *unstructured.Unstructured) (err error) {
		if w.Request, err = r.request(object, dryRun); err != nil {
			return err
		}
		if w.Old = old; old == nil {
			if err := r.checkCount(ctx, KeyOf(object)); err != nil {
				return err
			}
		}
		return admission.Admit(ctx, w)
	}
	err = Recovering(ctx, r.objects.kind(), func() (err error) { // Finish may have a lock to release
		stored, err = store(&registry.Mutation{Store: r.Store, Mutate: admit})
		return err
	})
	return w.Finish(ctx, stored, err)
}

func (r *REST[T]) request(object *unstructured.Unstructured, dryRun []string) (Request[T], error) {
	typed, err := v1alpha1.Decode[T](object)
	if err != nil {
		return Request[T]{}, apierrors.NewBadRequest(err.Error())
	}
	return Request[T]{Raw: object, Object: typed, DryRun: dryrun.IsDryRun(dryRun), of: r.objects}, nil
}

func (r *REST[T]) checkCount(ctx context.Context, key Key) error {
	others, err := r.objects.Records.ListIn(ctx, key.Cluster)
	if err != nil {
		return registry.Unavailable(fmt.Sprintf("the %ss of the workspace can't be counted now", r.objects.kind()), err)
	}
	return registry.Refused(r.objects.runtime.Limits.Check(r.count, len(others)+1))
}

// Delete implements rest.GracefulDeleter.
func (r *REST[T]) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	if options == nil {
		options = &metav1.DeleteOptions{}
	}
	admission := r.admission()
	return r.Store.Delete(ctx, name, func(ctx context.Context, object runtime.Object) error {
		if validate != nil {
			if err := validate(ctx, object); err != nil {
				return err
			}
		}
		request, err := r.request(registry.AsObject(object), options.DryRun) // the store writes the very object that it validates
		if err != nil {
			return err
		}
		budget.ReleaseCPUSlot(ctx) // from here on, the request waits for reads
		return admission.AdmitDeletion(ctx, &Deletion[T]{Request: request, policy: options.PropagationPolicy})
	}, options)
}

// DeleteCollection deletes one by one, as Delete does.
func (r *REST[T]) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}
