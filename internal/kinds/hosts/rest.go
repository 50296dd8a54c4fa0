package hosts

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

var _ rest.StandardStorage = &REST{}

// REST admits and stores Hosts.
type REST struct {
	*genericregistry.Store
	controller *Controller
	limits     budget.Limits
}

// NewREST serves the Hosts of a controller that was opened with the store.
func NewREST(controller *Controller, store *kind.Store, limits budget.Limits) *REST {
	return &REST{Store: store.Main, controller: controller, limits: limits}
}

func keyIn(ctx context.Context, name string) v1alpha1.HostKey {
	cluster, _ := etcd.ClusterFrom(ctx)
	return v1alpha1.HostKey{Cluster: cluster, Name: name}
}

// Create implements rest.Creater.
func (r *REST) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	mutation := registry.Mutation{Store: r.Store, Mutate: r.admit}
	return mutation.Create(ctx, registry.AsObject(object), validate, options)
}

// Update implements rest.Updater.
func (r *REST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	mutation := registry.Mutation{Store: r.Store, Mutate: r.admit}
	return mutation.Update(ctx, name, rest.WrapUpdatedObjectInfo(info, keepIdentity), createValidation, updateValidation, forceAllowCreate, options)
}

// keepIdentity keeps a file without the field from accepting any cluster again.
func keepIdentity(_ context.Context, object, old runtime.Object) (runtime.Object, error) {
	updated, stored := registry.AsObject(object), registry.AsObject(old)
	if stored == nil || identityIn(updated) != "" || identityIn(stored) == "" || updated.Object["spec"] == nil {
		return object, nil
	}
	if err := unstructured.SetNestedField(updated.Object, identityIn(stored), "spec", "identity"); err != nil {
		return nil, apierrors.NewBadRequest("spec: expected an object")
	}
	return object, nil
}

func identityIn(host *unstructured.Unstructured) string {
	identity, _, _ := unstructured.NestedString(host.Object, "spec", "identity")
	return identity
}

// Delete is rejected while something needs the Host, unless an annotation says that its cluster is gone.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.Store.Delete(ctx, name, func(ctx context.Context, object runtime.Object) error {
		if validate != nil {
			if err := validate(ctx, object); err != nil {
				return err
			}
		}
		return r.checkUnused(ctx, registry.AsObject(object), dryrun.IsDryRun(options.DryRun))
	}, options)
}

// DeleteCollection deletes one by one, as Delete does.
func (r *REST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}

func (r *REST) checkUnused(ctx context.Context, host *unstructured.Unstructured, isDryRun bool) error {
	key := keyIn(ctx, host.GetName())
	users, err := r.controller.users.of(ctx, key)
	isForced := host.GetAnnotations()[v1alpha1.AnnotationForceDelete] == "true"
	switch {
	case err == nil && len(users) == 0:
		return nil
	case !isForced && len(users) > 0:
		return apierrors.NewConflict(r.DefaultQualifiedResource, key.Name, fmt.Errorf(
			"it is needed by %s. If its cluster is gone for good, set the annotation %s=true", strings.Join(users, ", "), v1alpha1.AnnotationForceDelete))
	case !isForced:
		return registry.Unavailable("what needs the Host can't be read now", err)
	}
	warning.AddWarning(ctx, "", "instances on this Host can now be deleted without their children: whatever is still on its cluster stays there")
	if isDryRun {
		return nil
	}
	if err := r.controller.giveUp(ctx, key, identityIn(host)); err != nil {
		return registry.Unavailable("the deletion can't be recorded now", err)
	}
	return nil
}
