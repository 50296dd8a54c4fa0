package deletion

import (
	"context"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// What a last step has not saved is no sign of a restore: its instance has had a teardown. The next order takes it back like a released
// child. But nobody has ordered a default instance, so that one may not change it.

// WhyKept says how the last step of the child's instance has failed; empty if none has.
func WhyKept(child metav1.Object) string {
	if why := child.GetAnnotations()[v1alpha1.AnnotationKeptBecause]; why != KeptForClaims {
		return why
	}
	return ""
}

// KeptForClaims is the other value of that mark. It is for a Secret, which the next instance takes back together with the claims.
const KeptForClaims = "the volume claims of a deleted StatefulSet need it"

func isLeftByTeardown(child metav1.Object) bool {
	return child.GetAnnotations()[v1alpha1.AnnotationKeptBecause] != ""
}

// WriterOfUnsaved returns the other instance of the same key that has left the object as data that is not saved; empty if there is none.
func WriterOfUnsaved(object, instance metav1.Object, key v1alpha1.InstanceKey) types.UID {
	owner := types.UID(object.GetLabels()[v1alpha1.LabelInstanceUID])
	isOfNamesake := owner != instance.GetUID() && object.GetAnnotations()[v1alpha1.AnnotationInstance] == key.String()
	isUnsavedData := WhyKept(object) != "" && OfChild(object).Data != v1alpha1.DataNone
	if isOfNamesake && isUnsavedData && object.GetDeletionTimestamp() == nil {
		return owner
	}
	return ""
}

// IsUnordered says whether an instance is a default instance, or is part of one. root is the key of the outermost instance as a mark
// has it; empty unless the instance is nested. It is true if that can't be read.
func (s Stored) IsUnordered(ctx context.Context, instance metav1.Object, root string) bool {
	key := v1alpha1.ParseInstanceKey(root)
	if s == nil || key.Name == "" || key.Namespace != "" { // no default instance has a namespace
		return engine.WasCreatedByKrop(instance)
	}
	resource, group, _ := strings.Cut(key.Export.Name, ".")
	row := v1alpha1.ComposedResource{Target: v1alpha1.TargetConsumer, APIVersion: group + "/", Resource: resource, Name: key.Name}
	_, outermost, err := s(ctx, v1alpha1.InstanceKey{Cluster: key.Cluster}, row)
	return err != nil || (outermost != nil && engine.WasCreatedByKrop(outermost))
}
