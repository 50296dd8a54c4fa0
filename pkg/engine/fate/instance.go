package fate

import (
	"slices"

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
	// Namespace is the one that the instance is in; empty if it is cluster-scoped.
	Namespace string
	// StepFailed says that a resource with beforeDeletion has failed, which may have been the last backup.
	StepFailed bool
}

// InstanceOf reads an instance whose revision allows these data policies, the default first. A chosen policy counts even if the blueprint
// no longer allows it, so that nobody loses data by that edit. A parent's only counts if it is allowed: otherwise KeepsData holds.
func InstanceOf(instance metav1.Object, allowed []v1alpha1.DeletionPolicy) Instance {
	policy := allowed[0]
	if chosen := chosenPolicy(instance); chosen == v1alpha1.DeletionDelete || chosen.Keeps() {
		policy = chosen
	}
	if inherited := parentsPolicy(instance); slices.Contains(allowed, inherited) {
		policy = firstKeeping(policy, inherited)
	}
	return Instance{
		Protected:       IsProtected(instance),
		DataPolicy:      policy,
		GuardedByParent: IsGuardedByParent(instance),
		OrphansChildren: orphansChildren(instance),
		Namespace:       instance.GetNamespace(),
	}
}

func chosenPolicy(instance metav1.Object) v1alpha1.DeletionPolicy {
	return v1alpha1.DeletionPolicy(instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy])
}

// parentsPolicy is the one with which a parent keeps a nested instance, or has released it; empty if there is none.
func parentsPolicy(instance metav1.Object) v1alpha1.DeletionPolicy {
	marks := instance.GetAnnotations()
	switch marked := v1alpha1.DeletionPolicy(marks[v1alpha1.AnnotationDeletionPolicy]); {
	case marked.Keeps():
		return marked
	case marks[v1alpha1.AnnotationReleasedBy] == "":
		return ""
	case marks[v1alpha1.AnnotationRetained] != "":
		return v1alpha1.DeletionRetain
	default:
		return v1alpha1.DeletionOrphan
	}
}

// InheritSafeguards gives a nested instance the marks that an instance above it is about to pass on.
func InheritSafeguards(nested, ancestor metav1.Object) {
	if IsProtected(ancestor) {
		v1alpha1.Annotate(nested, v1alpha1.AnnotationInstanceProtected, "true")
	}
	isData := nested.GetAnnotations()[v1alpha1.AnnotationHoldsData] != string(v1alpha1.DataNone)
	if isData && chosenPolicy(ancestor).Keeps() && !IsGuardedByParent(nested) {
		v1alpha1.Annotate(nested, v1alpha1.AnnotationInstanceKept, "true")
	}
}

// ChangesPolicy says whether an update changes the data policy that an instance chooses or inherits.
func ChangesPolicy(old, updated metav1.Object) bool {
	return chosenPolicy(old) != chosenPolicy(updated) || parentsPolicy(old) != parentsPolicy(updated)
}

func orphansChildren(instance metav1.Object) bool {
	return instance.GetDeletionTimestamp() != nil && instance.GetAnnotations()[v1alpha1.AnnotationOrphanChildren] != ""
}

// KeepsData says whether the data of an instance that is being deleted stays. A protected one can only go with its namespace, its
// blueprint or its provider, and whoever deletes those has not named this data. The same holds for one that its parent's policy keeps.
func KeepsData(instance metav1.Object) bool {
	return IsProtected(instance) || IsGuardedByParent(instance) || orphansChildren(instance)
}

// EndInheritedSafeguards is for an instance whose deletion somebody has asked for by its name, and that nothing has prevented. These marks
// are then out of date: they follow a parent or a Usage with some delay, or are from a parent that has released the instance.
func EndInheritedSafeguards(instance metav1.Object) {
	marks := instance.GetAnnotations()
	for _, key := range []string{
		v1alpha1.AnnotationInstanceProtected, v1alpha1.AnnotationProtectedByUsage,
		v1alpha1.AnnotationDeletionPolicy, v1alpha1.AnnotationReleasedBy, v1alpha1.AnnotationInstanceKept,
	} {
		delete(marks, key)
	}
	instance.SetAnnotations(marks)
}

// guardsData says whether the user has shown that the instance has something to lose.
func (i Instance) guardsData() bool {
	return i.Protected || i.DataPolicy.Keeps() || i.GuardedByParent || i.OrphansChildren || i.StepFailed
}

// IsGuardedByParent says whether a policy keeps or has kept a nested instance, or one that it is part of.
func IsGuardedByParent(instance metav1.Object) bool {
	return parentsPolicy(instance) != "" || IsInKeptInstance(instance)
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

// Values of the annotation force-delete on an instance.
const (
	// forcedWithData says that somebody has deleted its Orphan.
	forcedWithData = "with-data"
	// forcedWithBlueprint says that the provider deletes its blueprint.
	forcedWithBlueprint = "with-blueprint"
)

// GoWithBlueprint notes that the instance's blueprint is being deleted. No Orphan outlasts that.
func GoWithBlueprint(instance metav1.Object) {
	v1alpha1.Annotate(instance, v1alpha1.AnnotationForceDelete, forcedWithBlueprint)
}

// GoesWithBlueprint says whether GoWithBlueprint was called.
func GoesWithBlueprint(instance metav1.Object) bool {
	return instance.GetAnnotations()[v1alpha1.AnnotationForceDelete] == forcedWithBlueprint
}

// GoWithData ends all that would keep the data of an instance, apart from a data policy. Its nested instances follow it.
func GoWithData(instance metav1.Object) {
	EndInheritedSafeguards(instance)
	marks := instance.GetAnnotations()
	delete(marks, v1alpha1.AnnotationProtected)
	instance.SetAnnotations(marks)
	v1alpha1.Annotate(instance, v1alpha1.AnnotationForceDelete, forcedWithData)
}

// GoesWithData says whether GoWithData was called.
func GoesWithData(instance metav1.Object) bool {
	return instance.GetAnnotations()[v1alpha1.AnnotationForceDelete] == forcedWithData
}
