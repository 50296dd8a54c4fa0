package compose

import (
	"cmp"
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// ownership decides whether the instance may take an object that is in the place of a child. It asks no plane.
type ownership struct {
	scope     *scope
	inventory *inventory
}

// apply updates an existing child, and leaves its external fields as they are.
func (w *writer) apply(ctx context.Context, at plane.Plane, a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	options := w.scope.writeOptions()
	// An apply leaves owners that others have written, as a restore does.
	if owners := live.GetOwnerReferences(); !w.scope.mode.checksOnly && slices.ContainsFunc(owners, a.isLostOwner) {
		disowned := live.DeepCopy()
		disowned.SetOwnerReferences(slices.DeleteFunc(owners, a.isLostOwner))
		var err error
		if live, err = at.Update(ctx, a.node.GVR, disowned, options); err != nil {
			return nil, err
		}
	}
	a.child.Object = w.scope.request.withBorrowedMark(a, live)
	live, err := w.removeBorrowedMark(ctx, at, a, live)
	if err != nil {
		return nil, err
	}
	if !w.scope.mode.checksOnly && a.node.Target == v1alpha1.TargetConsumer {
		if err := w.scope.composer.confirmNewOwners(ctx, w.scope.request, live, a.child.Object); err != nil {
			return nil, err
		}
	}
	live = cmp.Or(a.node.WithLeftoverKeys(a.child.Object, live, options.FieldManager), live)
	if engine.IsNested(live) && (!w.scope.mode.checksOnly || !w.scope.mode.isUpdate) { // the cause of an update is known after its dry runs
		a.child.Object = w.scope.withCause(a)
	}
	live, err = w.withInherited(a, live)
	if err != nil {
		return nil, err
	}
	if w.scope.mode.checksOnly {
		return w.dryRunApply(ctx, at, a, live)
	}
	options.Disown, options.TakeOver = w.scope.takeover.Disowned(a.ownedExternal(live), a.child.Object, live), a.foreign != nil && !engine.Marked(a.foreign)
	return at.Apply(ctx, a.node.GVR, a.node.WithExternal(a.child.Object, nil), live, options)
}

// isLostOwner says whether an owner is a binding that must not own the child: the child has to outlive it, or it is none of the
// consumer's present bindings.
func (a attempt) isLostOwner(owner metav1.OwnerReference) bool {
	return a.node.Target == v1alpha1.TargetConsumer && engine.IsBinding(owner) &&
		!slices.ContainsFunc(bindingsOf(a.child.Object), func(wanted metav1.OwnerReference) bool { return wanted.UID == owner.UID })
}

// dryRunApply can't give up external fields. So that the API server doesn't remove them, it applies their present values.
func (w *writer) dryRunApply(ctx context.Context, at plane.Plane, a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	live = w.scope.request.withOtherWritersFields(live, a.row)
	return at.Apply(ctx, a.node.GVR, a.node.WithExternal(a.child.Object, live), live, w.scope.dryRunOptions())
}

// ownedExternal returns the external fields that krop still owns in the child; nil if there are none.
func (a attempt) ownedExternal(live *unstructured.Unstructured) *fieldpath.Set {
	return a.node.OwnedExternal(a.child.Object, live)
}

// adoptable says whether the instance may adopt an existing object.
func (o *ownership) adoptable(a attempt) bool {
	return o.isAvailable(a) && o.foreignController(a) == nil && !o.lacksRequiredConsent(a)
}

// foreignController returns the controller with which an adopted object would be deleted; nil if there is none. One that the template names
// or that is part of the instance is not foreign. A former child comes back with whatever controller it has.
func (o *ownership) foreignController(a attempt) *metav1.OwnerReference {
	controller := metav1.GetControllerOf(a.foreign)
	if controller == nil || engine.Marked(a.foreign) || a.foreign.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == o.scope.request.instanceKey().String() {
		return nil
	}
	isNamed := func(owner metav1.OwnerReference) bool { return owner.UID == controller.UID }
	if controller.UID == o.scope.request.Instance.GetUID() || slices.ContainsFunc(a.child.Object.GetOwnerReferences(), isNamed) {
		return nil
	}
	for _, child := range o.inventory.observed {
		if child != nil && child.GetUID() == controller.UID {
			return nil
		}
	}
	return controller
}

// isAvailable says whether krop's own marks let the instance have an existing object. No other instance may own it, and either the blueprint allows
// adoption, or an earlier instance of the same name has released it. On planes that tenants share, nobody else may adopt what an
// instance has released: it may have another tenant's data. What was retained is nobody's until its annotation is removed, unless this
// very instance has left it behind: then its blueprint has changed, and wants it again.
func (o *ownership) isAvailable(a attempt) bool {
	releasedBy := a.foreign.GetAnnotations()[v1alpha1.AnnotationReleasedBy]
	isRetained := a.foreign.GetAnnotations()[v1alpha1.AnnotationRetained] != ""
	switch {
	case isRetained && !isWrittenFor(a.foreign, o.scope.request.Instance.GetUID()):
		return false
	case o.checkNamespace(a) != nil:
		return false
	case engine.Marked(a.foreign):
		return o.takesBack(a)
	case releasedBy == o.scope.request.instanceKey().String():
		return true
	case releasedBy == "" && o.isWrittenForOther(a.foreign):
		return false
	default:
		return a.node.ConflictPolicy == v1alpha1.ConflictAdopt && (releasedBy == "" || a.child.Key.Target == v1alpha1.TargetConsumer || a.node.Isolated)
	}
}

// isWrittenForOther says whether krop has written the object for another instance. If that instance has not released it, somebody has
// only removed krop's labels, and krop is about to restore them.
func (o *ownership) isWrittenForOther(object *unstructured.Unstructured) bool {
	return slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return v1alpha1.InstanceOfManager(entry.Manager) != "" && entry.Manager != engine.FieldManager(o.scope.request.Instance.GetUID())
	})
}
