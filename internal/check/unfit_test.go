package check

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestOnlyAnExistingCopyOfAnAbsentObjectStopsAnInstanceFromBeingReady(t *testing.T) {
	absent := v1alpha1.Composition{References: []v1alpha1.ComposedReference{{ID: "own", Reason: v1alpha1.ReasonNamedObjectMissing}}}
	for want, row := range map[string]v1alpha1.ComposedResource{
		v1alpha1.ConditionChildrenWithheld: {UID: "1", DependsOn: []string{"own.data"}},
		"":                                 {DependsOn: []string{"own.data"}},
	} {
		absent.Resources = []v1alpha1.ComposedResource{row, {UID: "2", DependsOn: []string{"owner"}}}
		if got := unfitCondition(absent); got != want {
			t.Errorf("%+v: got %q, want %q", row, got, want)
		}
	}
}
