package functions

import (
	"context"
	"fmt"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

var _ rest.StandardStorage = &REST{}

// REST admits and stores Functions.
type REST struct {
	*genericregistry.Store
	controller *Controller
}

// NewREST serves the Functions of a controller that was opened with the store.
func NewREST(controller *Controller, store *kind.Store) *REST {
	return &REST{Store: store.Main, controller: controller}
}

func (r *REST) mutation() *registry.Mutation {
	return &registry.Mutation{Store: r.Store, Mutate: r.admit}
}

// Create implements rest.Creater.
func (r *REST) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	return r.mutation().Create(ctx, registry.AsObject(object), validate, options)
}

// Update implements rest.Updater.
func (r *REST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	return r.mutation().Update(ctx, name, info, createValidation, updateValidation, forceAllowCreate, options)
}

// Delete is rejected while a blueprint, a retained revision or an Operation names the Function, unless an annotation forces it.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.Store.Delete(ctx, name, func(ctx context.Context, object runtime.Object) error {
		if err := r.checkUnused(ctx, registry.AsObject(object)); err != nil || validate == nil {
			return err
		}
		return validate(ctx, object)
	}, options)
}

// DeleteCollection deletes one by one, as Delete does.
func (r *REST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}

func (r *REST) checkUnused(ctx context.Context, stored *unstructured.Unstructured) error {
	users, err := r.controller.users.of(ctx, v1alpha1.FunctionKey{Cluster: logicalcluster.From(stored), Name: stored.GetName()})
	switch {
	case err != nil:
		return registry.Unavailable("what needs the Function can't be read now", err)
	case len(users) == 0:
		return nil
	case isForced(stored):
		warning.AddWarning(ctx, "", "calls will fail, so that no instance is changed or repaired and no run succeeds, for "+strings.Join(users, ", "))
		return nil
	default:
		return apierrors.NewConflict(r.DefaultQualifiedResource, stored.GetName(), fmt.Errorf(
			"it is named by %s. If nothing will call it any more, set the annotation %s=true",
			strings.Join(users, ", "), v1alpha1.AnnotationForceDelete))
	}
}
