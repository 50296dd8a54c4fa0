package deletion

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// IsCopy says whether an object with the labels of an instance lacks its field manager, or also has that of another instance.
func IsCopy(object metav1.Object, instance types.UID) bool {
	entries, own := object.GetManagedFields(), engine.FieldManager(instance)
	return !slices.ContainsFunc(entries, func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == own }) ||
		slices.ContainsFunc(entries, func(entry metav1.ManagedFieldsEntry) bool {
			return entry.Manager != own && v1alpha1.InstanceOfManager(entry.Manager) != ""
		})
}

// InheritsMarks says whether a controller has passed the marks of a child on to an object of its own, as from a Service to its
// Endpoints. Such an object is no orphan. A copy is one only if it may be a restored child: it names an instance that is absent, and
// has no controller.
func InheritsMarks(object metav1.Object, instance types.UID, namesAbsentInstance bool) bool {
	return IsCopy(object, instance) && (!namesAbsentInstance || metav1.GetControllerOf(object) != nil)
}
