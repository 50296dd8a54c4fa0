package instance

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// chooseDataPolicy checks and applies what an instance newly chooses for its children that hold data. Nobody has to be asked for it.
func (w *write) chooseDataPolicy(ctx context.Context, instance, old *unstructured.Unstructured) error {
	chosen, was := v1alpha1.DeletionPolicy(instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy]), v1alpha1.DeletionPolicy("")
	if old != nil {
		was = v1alpha1.DeletionPolicy(old.GetAnnotations()[v1alpha1.AnnotationDataPolicy])
	}
	if chosen == was {
		return nil
	}
	allowed := w.request.Program.DataPolicies()
	if chosen != "" && !slices.Contains(allowed, chosen) {
		at := field.NewPath("metadata", "annotations").Key(v1alpha1.AnnotationDataPolicy)
		return apierrors.NewInvalid(w.kind.GVK().GroupKind(), instance.GetName(), field.ErrorList{field.Invalid(at, chosen, fmt.Sprintf("the provider allows %v", allowed))})
	}
	if chosen.Keeps() && !w.request.Program.MayHoldData() {
		addWarnings(ctx, engine.KeepsNothing)
	}
	return w.request.Program.ChooseDataPolicy(instance)
}
