package instance

import (
	"cmp"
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

// prepareDeleting is for an update of an instance that is being deleted. Only its data policy still has an effect.
func (w *write) prepareDeleting(ctx context.Context, instance, old *unstructured.Unstructured) error {
	if v1alpha1.IsProtected(instance) && !v1alpha1.IsProtected(old) {
		addWarnings(ctx, "the instance is already being deleted, and a protection does not stop that. To keep its remaining data, set "+
			v1alpha1.AnnotationDataPolicy+"=Retain")
	}
	w.newMarks = instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy] != old.GetAnnotations()[v1alpha1.AnnotationDataPolicy]
	if !w.newMarks {
		return nil
	}
	// A teardown that has read the old policy must end before the new one is accepted.
	if w.unlock == nil {
		return errNotLocked
	}
	choice, _ := w.programs.For(ctx, old, false) // as in the teardown, the current revision stands in for one that can't be loaded
	w.request.Program = cmp.Or(choice.Program, w.programs.Current())
	if err := w.chooseDataPolicy(ctx, instance, old); err != nil {
		return err
	}
	if w.request.Program.DataPolicyOf(instance).Keeps() {
		addWarnings(ctx, "the instance is already being deleted: the data policy only keeps the children whose deletion has not begun")
	}
	return w.countMarks(ctx, instance, old)
}
