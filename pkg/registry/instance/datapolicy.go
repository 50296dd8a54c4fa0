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
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// chooseDataPolicy checks and applies what an instance newly chooses for its children that hold data. Nobody has to be asked for it.
func (w *write) chooseDataPolicy(ctx context.Context, instance, old *unstructured.Unstructured) error {
	if old == nil {
		old = &unstructured.Unstructured{}
	}
	if !fate.ChangesPolicy(old, instance) {
		return nil
	}
	if err := w.checkDataPolicy(ctx, instance, old); err != nil {
		return err
	}
	return w.request.Program.ChooseDataPolicy(instance)
}

// checkDataPolicy is only about a new choice. An inherited policy rejects nothing.
func (w *write) checkDataPolicy(ctx context.Context, instance, old *unstructured.Unstructured) error {
	chosen := v1alpha1.DeletionPolicy(instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy])
	if string(chosen) == old.GetAnnotations()[v1alpha1.AnnotationDataPolicy] {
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
	return nil
}

// prepareDeleting is for an update of an instance that is being deleted. Only a safeguard that keeps more still has an effect: a file
// that lacks the annotation must not delete what its user has retained.
func (w *write) prepareDeleting(ctx context.Context, instance, old *unstructured.Unstructured) error {
	if v1alpha1.IsProtected(old) { // last steps are skipped for protected data, so it would otherwise go unsaved
		v1alpha1.Annotate(instance, v1alpha1.AnnotationProtected, "true")
	}
	changesPolicy := fate.ChangesPolicy(old, instance)
	protects := v1alpha1.IsProtected(instance) && !v1alpha1.IsProtected(old)
	w.newMarks = changesPolicy || protects
	if !w.newMarks {
		return nil
	}
	// A teardown that has not seen the safeguard must end before it is accepted.
	if w.unlock == nil {
		return errNotLocked
	}
	choice, _ := w.programs.For(ctx, old, false) // as in the teardown, the current revision stands in for one that can't be loaded
	w.request.Program = cmp.Or(choice.Program, w.programs.Current())
	if protects {
		addWarnings(ctx, "the instance is already being deleted, and a protection does not stop that. Children with data whose deletion has not begun stay as orphans")
	}
	if changesPolicy {
		if err := w.keepMore(ctx, instance, old); err != nil {
			return err
		}
	}
	return w.countMarks(ctx, instance, old)
}

// keepMore gives the inventory of an instance that is being deleted a new data policy.
func (w *write) keepMore(ctx context.Context, instance, old *unstructured.Unstructured) error {
	if err := w.checkDataPolicy(ctx, instance, old); err != nil {
		return err
	}
	addWarnings(ctx, "the instance is already being deleted: a new data policy only keeps children whose deletion has not begun, and deletes none that is kept")
	// The rows remember their policy. For children that the inventory lacks since a restore, only the annotation does.
	chosen := v1alpha1.DeletionPolicy(instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy])
	if was := w.request.Program.DataPolicyOf(old); was.Keeps() && !chosen.Keeps() {
		v1alpha1.Annotate(instance, v1alpha1.AnnotationDataPolicy, string(was))
	}
	composition, err := engine.CompositionOf(instance)
	if err != nil {
		return err
	}
	w.request.Program.ReviewData(instance, composition.Resources, nil)
	return engine.SetComposition(instance, composition)
}

// inheritPolicy is for a copy that a connected cluster has got back from a backup. Nobody has ordered it, and its file may be older than the
// policy that has kept its data. It returns true if the instance has to be checked again.
func (w *write) inheritPolicy(ctx context.Context, instance *unstructured.Unstructured, checked *compose.Result) bool {
	allowed := w.request.Program.DataPolicies()
	keeping := slices.IndexFunc(allowed, v1alpha1.DeletionPolicy.Keeps)
	hasChosen := instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy] != ""
	if !checked.TakesReleased || !wire.IsRecreated(instance) || hasChosen || keeping < 0 {
		return false
	}
	v1alpha1.Annotate(instance, v1alpha1.AnnotationDataPolicy, string(allowed[keeping]))
	addWarnings(ctx, fmt.Sprintf("the instance takes back data that a policy has kept, and so gets the data policy %s", allowed[keeping]))
	return true
}
