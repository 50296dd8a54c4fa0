package fate

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Instance is what a user has said about all children. The zero value says nothing.
type Instance struct {
	Protected  bool
	DataPolicy v1alpha1.DeletionPolicy
	// GuardedByParent is the result of IsGuardedByParent.
	GuardedByParent bool
	// OrphansChildren says that it was deleted with --cascade=orphan.
	OrphansChildren bool
	// StepFailed says that a resource with beforeDeletion has failed, which may have been the last backup.
	StepFailed bool
}

// InstanceOf reads an instance whose revision has this default data policy. A chosen policy counts even if the blueprint no longer allows
// it, so that nobody loses data by that edit.
func InstanceOf(instance metav1.Object, policy v1alpha1.DeletionPolicy) Instance {
	annotations := instance.GetAnnotations()
	if chosen := v1alpha1.DeletionPolicy(annotations[v1alpha1.AnnotationDataPolicy]); chosen == v1alpha1.DeletionDelete || chosen.Keeps() {
		policy = chosen
	}
	return Instance{
		Protected:       IsProtected(instance),
		DataPolicy:      policy,
		GuardedByParent: IsGuardedByParent(instance),
		OrphansChildren: instance.GetDeletionTimestamp() != nil && annotations[v1alpha1.AnnotationOrphanChildren] != "",
	}
}

// guardsData says whether the user has shown that the instance has something to lose.
func (i Instance) guardsData() bool {
	return i.Protected || i.DataPolicy.Keeps() || i.GuardedByParent || i.StepFailed
}

// IsGuardedByParent says whether a policy keeps or has kept a nested instance, or one that it is part of.
func IsGuardedByParent(instance metav1.Object) bool {
	marks := instance.GetAnnotations()
	isKept := v1alpha1.DeletionPolicy(marks[v1alpha1.AnnotationDeletionPolicy]).Keeps() || marks[v1alpha1.AnnotationReleasedBy] != ""
	return isKept || IsInKeptInstance(instance)
}

// IsInKeptInstance says whether IsGuardedByParent was true of a child's instance when it was last written.
func IsInKeptInstance(child metav1.Object) bool {
	return child.GetAnnotations()[v1alpha1.AnnotationInstanceKept] == "true"
}

// IsProtected says whether an object is a protected instance, or part of one.
func IsProtected(object metav1.Object) bool {
	return HasOwnProtection(object) || object.GetAnnotations()[v1alpha1.AnnotationInstanceProtected] == "true"
}

// HasOwnProtection leaves out the protection that a nested instance inherits.
func HasOwnProtection(instance metav1.Object) bool {
	return v1alpha1.IsProtected(instance) || instance.GetAnnotations()[v1alpha1.AnnotationProtectedByUsage] == "true"
}
