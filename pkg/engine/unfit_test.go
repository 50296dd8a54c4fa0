package engine

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestDependentsSeeANestedInstanceWithoutItsDataAsReadyAndItsParentDoesNot(t *testing.T) {
	isReady := func(object *unstructured.Unstructured) bool {
		conditions, err := StatusConditions(object)
		return err == nil && meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionReady)
	}
	for reason, isUnfit := range map[string]bool{v1alpha1.ReasonRecreated: true, v1alpha1.ReasonNamedObjectMissing: true, v1alpha1.ReasonChildFailed: false} {
		nested := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{
			"composition": map[string]any{},
			"conditions":  []any{map[string]any{"type": v1alpha1.ConditionReady, "status": conditionFalse, "reason": reason}},
		}}}
		row := v1alpha1.ComposedResource{State: v1alpha1.StateReady}
		reportUnfit(&row, nested)
		if isReady(asRunning(nested)) != isUnfit || isReady(nested) || (row.Reason == reason) != isUnfit {
			t.Errorf("%s: dependents see %v, and the row is %+v", reason, asRunning(nested), row)
		}
	}
}
