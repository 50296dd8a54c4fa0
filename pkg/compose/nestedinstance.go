package compose

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// IsNestedInstance says whether an instance is the child of another.
func IsNestedInstance(instance metav1.Object) bool {
	return instance.GetLabels()[v1alpha1.LabelInstanceUID] != ""
}
