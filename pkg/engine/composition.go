package engine

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// CompositionOf returns the inventory in an instance's status, with the revision and the generation that it was planned for.
// Callers that write children must not ignore the error: without the inventory, they would lose existing children.
func CompositionOf(instance *unstructured.Unstructured) (v1alpha1.Composition, error) {
	var composition v1alpha1.Composition
	status, _ := instance.Object["status"].(map[string]any)
	fields, ok := status["composition"].(map[string]any)
	if !ok {
		return composition, nil
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &composition); err != nil {
		return v1alpha1.Composition{}, fmt.Errorf("stored inventory: %w", err)
	}
	return composition, nil
}

// RevisionOf is the number of the revision that an instance's children were last planned with. It is 0 for an instance that
// was never composed, and for one that was stored before there were revisions.
func RevisionOf(instance *unstructured.Unstructured) int64 {
	revision, _, _ := unstructured.NestedInt64(instance.Object, "status", "composition", "graphRevision")
	return revision
}

// SetComposition replaces the inventory in an instance's status.
func SetComposition(instance *unstructured.Unstructured, composition v1alpha1.Composition) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&composition)
	if err != nil {
		return fmt.Errorf("inventory: %w", err)
	}
	return unstructured.SetNestedMap(instance.Object, fields, "status", "composition")
}

// IsNested says whether a child is an instance that krop stores, and no other object with a status like that.
func IsNested(child *unstructured.Unstructured) bool {
	return IsInstance(child) && slices.Contains(child.GetFinalizers(), v1alpha1.Finalizer)
}
