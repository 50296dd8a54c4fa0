package blueprint

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Delete is rejected while instances exist, unless the blueprint has an annotation to delete them or to wait for them. An accepted
// deletion unpublishes the blueprint before the answer; if that fails, the controller tries again.
func (r *REST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	w, err := r.begin(ctx, name, options.DryRun)
	if err != nil {
		return nil, false, err
	}
	defer w.unlock()
	var closed *registry.Gate // keeps new instances out from when they are counted
	deleted, gone, err := r.Store.Delete(ctx, name, func(ctx context.Context, object runtime.Object) (err error) {
		if validate != nil {
			if err := validate(ctx, object); err != nil {
				return err
			}
		}
		if stored := registry.AsObject(object); stored.GetDeletionTimestamp() == nil {
			closed, err = r.checkUnused(ctx, stored)
		}
		return err
	}, options)
	if closed != nil && (err != nil || w.dryRun) {
		closed.Open()
	}
	if err == nil {
		w.warnOfUsers(ctx)
	}
	if err != nil || gone || w.dryRun {
		return deleted, gone, err
	}
	if why := engine.WhyPaused(registry.AsObject(deleted)); why != "" {
		warning.AddWarning(ctx, "", why+engine.LeftAsItIs)
		return deleted, false, nil
	}
	blueprint, err := decode(registry.AsObject(deleted))
	if err == nil {
		err = r.reconciler.withdraw(ctx, blueprint)
	}
	return deleted, err == nil || apierrors.IsNotFound(err), nil // another replica may have been faster
}

// DeleteCollection deletes one by one, as Delete does.
func (r *REST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}

// checkUnused fails if instances exist. It returns the gate that it has closed; the caller opens it if the blueprint stays.
func (r *REST) checkUnused(ctx context.Context, stored *unstructured.Unstructured) (closed *registry.Gate, err error) {
	blueprint, err := decode(stored)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	served, err := r.stores.storageOf(ctx, blueprint)
	if err != nil {
		return nil, registry.Unavailable("the instances of the blueprint can't be counted", err)
	}
	if served == nil {
		return nil, nil
	}
	if err := served.Gate.Close(ctx); err != nil {
		return nil, registry.Unavailable("instances are still being created", err)
	}
	if isForced(blueprint) {
		return served.Gate, nil
	}
	instances, err := served.Records.List(ctx)
	if err != nil {
		return served.Gate, registry.Unavailable("the instances of the blueprint can't be counted", err)
	}
	if len(instances) > 0 && v1alpha1.WaitsForOthers(blueprint) {
		warning.AddWarning(ctx, "", "the deletion waits: "+(&InstancesLeftError{Count: len(instances), Example: describeInstance(&instances[0])}).Error()+howToCancel(blueprint))
	} else if len(instances) > 0 {
		before := ""
		if blueprint.Spec.DefaultInstance != nil {
			before = "remove spec.defaultInstance and "
		}
		return served.Gate, apierrors.NewConflict(r.DefaultQualifiedResource, blueprint.Name, fmt.Errorf(
			"it has %s: %sdelete all instances first, or set the annotation %s=true to have them deleted with it%s",
			v1alpha1.Count(len(instances), "instance"), before, v1alpha1.AnnotationForceDelete, v1alpha1.WaitForOthersHint))
	}
	return served.Gate, nil
}
