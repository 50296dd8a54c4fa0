package owners

import (
	"encoding/json"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// deletedOwners is the value of v1alpha1.AnnotationDeletedOwners.
type deletedOwners map[types.UID]metav1.DeletionPropagation

func recordedIn(instance *unstructured.Unstructured) deletedOwners {
	recorded := deletedOwners{}
	if value, ok, _ := unstructured.NestedString(instance.Object, "metadata", "annotations", v1alpha1.AnnotationDeletedOwners); ok {
		_ = json.Unmarshal([]byte(value), &recorded) // what can't be read deletes nothing
	}
	return recorded
}

// record notes in an instance that owners are deleted. References to those that orphan it are removed. So are those to the others, if the
// instance had an owner that doesn't take it along.
func record(instance *unstructured.Unstructured, seen deletedOwners) {
	all := recordedIn(instance)
	maps.Copy(all, seen)
	references := instance.GetOwnerReferences()
	stays := slices.ContainsFunc(references, func(reference metav1.OwnerReference) bool {
		return all[reference.UID] == "" || all[reference.UID] == metav1.DeletePropagationOrphan
	})
	if stays {
		references = slices.DeleteFunc(references, func(reference metav1.OwnerReference) bool { return all[reference.UID] != "" })
		instance.SetOwnerReferences(append([]metav1.OwnerReference(nil), references...))
	}
	maps.DeleteFunc(all, func(uid types.UID, _ metav1.DeletionPropagation) bool { return referenceTo(uid, instance) == nil })
	if len(all) == 0 {
		unstructured.RemoveNestedField(instance.Object, "metadata", "annotations", v1alpha1.AnnotationDeletedOwners)
		return
	}
	value, _ := json.Marshal(all) // it has only strings
	v1alpha1.Annotate(instance, v1alpha1.AnnotationDeletedOwners, string(value))
}

// referenceTo is nil if the object has no such owner.
func referenceTo(uid types.UID, object metav1.Object) *metav1.OwnerReference {
	for _, reference := range object.GetOwnerReferences() {
		if reference.UID == uid {
			return &reference
		}
	}
	return nil
}

// policyOf is the policy with which an instance is being deleted.
func policyOf(instance metav1.Object) metav1.DeletionPropagation {
	switch annotations := instance.GetAnnotations(); {
	case annotations[v1alpha1.AnnotationOrphanChildren] != "":
		return metav1.DeletePropagationOrphan
	case annotations[v1alpha1.AnnotationForegroundDeletion] != "":
		return metav1.DeletePropagationForeground
	default:
		return metav1.DeletePropagationBackground
	}
}
