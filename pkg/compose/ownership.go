package compose

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// ownership decides whether the instance may take an object that is in the place of a child. It asks no plane.
type ownership struct {
	scope     *scope
	inventory *inventory
}

// adoptable says whether the instance may adopt an existing object.
func (o *ownership) adoptable(a attempt) bool {
	return o.isAvailable(a) && o.foreignController(a) == nil && !o.lacksConsent(a)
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

// lacksConsent says whether an object on the shared host has not consented to its adoption. To take back a child after a restore is none.
func (o *ownership) lacksConsent(a attempt) bool {
	return !engine.Marked(a.foreign) && o.scope.request.borrows(a, a.foreign)
}

// forgetReplacedUIDs clears the rows whose attempts adopt an object.
func (o *ownership) forgetReplacedUIDs(next []attempt) {
	for _, a := range next {
		if a.foreign != nil && o.adoptable(a) {
			o.inventory.forgetUID(a.child.Key)
		}
	}
}

// takesOverShared is Result.TakesOver. Objects in the consumer's workspace do not count, since consumers can write their marks.
func (o *ownership) takesOverShared(rows []v1alpha1.ComposedResource) bool {
	request := o.scope.request
	return slices.ContainsFunc(named(rows), func(row v1alpha1.ComposedResource) bool {
		live := o.inventory.child(row.Key()).live
		if live == nil || row.Target == v1alpha1.TargetConsumer {
			return false
		}
		return request.isFormerOwnerOf(live)
	})
}
