package instance

import (
	"reflect"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

func TestCountingAnInstanceDecodesNothing(t *testing.T) {
	rows := []v1alpha1.ComposedResource{
		{Target: v1alpha1.TargetHost, Name: "a", State: v1alpha1.StateReady},
		{Target: v1alpha1.TargetHost, State: v1alpha1.StateReady},
		{Target: v1alpha1.TargetProvider, Name: "b", State: v1alpha1.StateDeleting},
		{Target: v1alpha1.TargetConsumer, Name: "c", State: v1alpha1.StateOrphaned},
	}
	instance := &unstructured.Unstructured{Object: map[string]any{}}
	var got, want registry.Counts
	count(&got, instance)
	want.Add(nil)
	if err := engine.SetComposition(instance, v1alpha1.Composition{Resources: rows}); err != nil {
		t.Fatal(err)
	}
	count(&got, instance)
	want.Add(rows)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("counted %+v, want %+v", got, want)
	}
	if allocations := testing.AllocsPerRun(1000, func() { count(&got, instance) }); allocations > 1 {
		t.Errorf("%v allocations for an instance", allocations)
	}
}
