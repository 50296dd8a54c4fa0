package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file says whether a deleted blueprint still takes edits, so that the server, Packages and krop plan agree.

// IsWithdrawalFinal says whether a blueprint is being deleted, and krop may have removed a part of it.
func IsWithdrawalFinal(blueprint metav1.Object, conditions []metav1.Condition) bool {
	if blueprint.GetDeletionTimestamp() == nil {
		return false
	}
	isReleased := !slices.Contains(blueprint.GetFinalizers(), v1alpha1.Finalizer) // earlier releases set no condition
	return isReleased || meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionDeletionFinal)
}

// IgnoresEdits says whether an object is being deleted, and is no blueprint whose deletion waits. The object may be nil.
func IgnoresEdits(object *unstructured.Unstructured) bool {
	if object == nil || object.GetDeletionTimestamp() == nil {
		return false
	}
	conditions, _ := StatusConditions(object) // krop has written those of a blueprint
	return object.GroupVersionKind() != v1alpha1.GroupVersion.WithKind("ResourceGraphDefinition") || IsWithdrawalFinal(object, conditions)
}
