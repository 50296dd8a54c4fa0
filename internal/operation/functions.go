package operation

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/functionkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

var _ rest.StandardStorage = &FunctionREST{}

// FunctionREST is the storage of Functions, which also keeps those that an Operation names.
type FunctionREST struct {
	*functionkind.REST
	Operations *registry.Records
}

// Delete is rejected while an Operation names the Function, unless an annotation forces it.
func (r *FunctionREST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.REST.Delete(ctx, name, func(ctx context.Context, object runtime.Object) error {
		if err := checkUnused(ctx, r.Operations, registry.AsObject(object)); err != nil || validate == nil {
			return err
		}
		return validate(ctx, object)
	}, options)
}

// DeleteCollection deletes one by one, as Delete does.
func (r *FunctionREST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions, listOptions *metainternalversion.ListOptions) (runtime.Object, error) {
	return registry.DeleteEach(ctx, r, validate, options, listOptions)
}

// checkUnused doesn't count Operations that are being deleted: they call nothing any more.
func checkUnused(ctx context.Context, operations *registry.Records, f *unstructured.Unstructured) error {
	stored, err := operations.ListIn(ctx, keyOf(f).Cluster)
	if err != nil {
		return registry.Unavailable("what needs the Function can't be read now", err)
	}
	for i := range stored {
		op, err := decode[v1alpha1.Operation](&stored[i])
		switch calls := func(step v1alpha1.OperationStep) bool { return step.Function == f.GetName() }; {
		case err != nil:
			return err
		case op.DeletionTimestamp != nil || !slices.ContainsFunc(op.Spec.Steps, calls):
		case f.GetAnnotations()[v1alpha1.AnnotationForceDelete] == "true":
			warning.AddWarning(ctx, "", fmt.Sprintf("the runs of operation %q will fail", op.Name))
		default:
			return apierrors.NewConflict(v1alpha1.GroupVersion.WithResource("functions").GroupResource(), f.GetName(), fmt.Errorf(
				"it is named by operation %q. Change or delete that first, or set the annotation %s=true", op.Name, v1alpha1.AnnotationForceDelete))
		}
	}
	return nil
}
