package composite

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DropSavedFinalizers removes the finalizers that a file has if it was saved from Crossplane. Nobody else would, so the instance could
// never be deleted.
func DropSavedFinalizers(instance metav1.Object) {
	isOfCrossplane := func(name string) bool {
		return name == "finalizer.apiextensions.crossplane.io" || name == "composite.apiextensions.crossplane.io"
	}
	if finalizers := instance.GetFinalizers(); slices.ContainsFunc(finalizers, isOfCrossplane) {
		instance.SetFinalizers(slices.DeleteFunc(finalizers, isOfCrossplane))
	}
}
