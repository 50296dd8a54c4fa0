package fate

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Marked is the class that an object has in its annotations. live may be nil.
func Marked(live *unstructured.Unstructured) Class {
	if live == nil {
		return Class{}
	}
	return Class{
		Data: Data{
			Mark:  v1alpha1.DataMark(annotation(live, v1alpha1.AnnotationHoldsData)),
			Basis: v1alpha1.DataBasis(annotation(live, v1alpha1.AnnotationDataBasis)),
		},
		Policy: v1alpha1.DeletionPolicy(annotation(live, v1alpha1.AnnotationDeletionPolicy)),
	}
}

// annotation does not copy the other annotations, as GetAnnotations would for each child in each plan.
func annotation(object *unstructured.Unstructured, key string) string {
	value, _, _ := unstructured.NestedString(object.Object, "metadata", "annotations", key)
	return value
}

// OfUnlisted is the class of a child that no inventory lists. resource is from the newest revision, and may be nil.
func OfUnlisted(key v1alpha1.ObjectKey, resource *Resource, live *unstructured.Unstructured, isNested bool) Class {
	class := Child{Key: key, Resource: resource, Recorded: Marked(live), Live: live}.Class()
	if isNested { // its own children may hold data
		class.Mark = v1alpha1.DataHeld
	}
	return class
}

// OfOrphaned is the class of a child that a prune has kept. It stays until somebody deletes it by name, and that overrides its policy.
func OfOrphaned(live *unstructured.Unstructured) Class {
	return Class{Data: Data{Mark: v1alpha1.DataHeld}, Policy: v1alpha1.DeletionDelete}.ForObject(live, false)
}

// IfOutdated is the class of a child whose instance may be from a backup. Whatever the object's marks keep then counts as data.
func (c Class) IfOutdated(live *unstructured.Unstructured) Class {
	marked := Marked(live)
	c.Mark = Most(c.Mark, marked.Mark)
	if marked.Policy.Keeps() && !c.Policy.Keeps() {
		c.Mark = v1alpha1.DataHeld
	}
	return c
}

// OfReplaced is the class of a child that has to go for its successor. It has the data of the old object, and the policy of the plan.
func OfReplaced(child Child, planned v1alpha1.DeletionPolicy) Class {
	child.Recorded.Policy = planned
	return child.Class()
}
