package deletion

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A name is no identity: a namespace that was deleted and created again may be another team's.

// NamespaceOf is v1alpha1.Composition.NamespaceUID.
func NamespaceOf(instance *unstructured.Unstructured) types.UID {
	uid, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "namespaceUID")
	return types.UID(uid)
}

// SetNamespace sets v1alpha1.Composition.NamespaceUID.
func SetNamespace(instance *unstructured.Unstructured, uid types.UID) error {
	return unstructured.SetNestedField(instance.Object, string(uid), "status", "composition", "namespaceUID")
}

// CheckNamespace fails with OtherNamespace unless an instance may have what was made in a namespace. Empty UIDs are not known, and match all.
func CheckNamespace(instance metav1.Object, madeIn, present types.UID) error {
	if madeIn == "" || present == "" || madeIn == present || instance.GetAnnotations()[v1alpha1.AnnotationTakeBack] == string(present) {
		return nil
	}
	return OtherNamespace{Present: present}
}

// OtherNamespace says that something was made in an earlier namespace.
type OtherNamespace struct{ Present types.UID }

// Error is for the instance's user.
func (e OtherNamespace) Error() string {
	return fmt.Sprintf("it is left from an earlier namespace of the same name, and may hold somebody else's data: use another name, "+
		"or take it back with the annotation %s=%s on the instance", v1alpha1.AnnotationTakeBack, e.Present)
}
