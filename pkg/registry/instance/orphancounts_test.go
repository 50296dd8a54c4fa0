package instance

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestOrphansCountUnlessTheyAreTakenBack(t *testing.T) {
	orphan := func(instance string, uid types.UID, child string) v1alpha1.OrphanSpec {
		return v1alpha1.OrphanSpec{
			Instance: &v1alpha1.OrphanInstance{Name: instance, UID: uid},
			Child:    &v1alpha1.OrphanChild{Target: v1alpha1.TargetHost, APIVersion: "v1", Resource: "secrets", Name: child},
		}
	}
	instance := func(name, child string, state v1alpha1.State) *unstructured.Unstructured {
		row := map[string]any{"target": "host", "apiVersion": "v1", "resource": "secrets", "name": child, "state": string(state)}
		return &unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"name": name, "uid": name}, "status": map[string]any{"composition": map[string]any{"resources": []any{row}}},
		}}
	}
	orphans := []v1alpha1.OrphanSpec{orphan("lost", "1", "a"), orphan("lost", "2", "b"), orphan("", "3", "c"), orphan("", "4", "d"), orphan("living", "5", "e")}
	living := instance("living", "kept", v1alpha1.StateOrphaned)
	for name, test := range map[string]struct {
		written, child      string
		instances, children int
	}{
		"a new instance":               {"new", "x", 4, 6},
		"an update":                    {"living", "x", 4, 5},
		"taken back by the key":        {"lost", "", 1, 1},
		"taken back by a child's name": {"old", "c", 1, 1},
	} {
		got := countOrphans(orphans, []unstructured.Unstructured{*living}, instance(test.written, test.child, v1alpha1.StatePending))
		count(&got, living)
		if got.Instances != test.instances || got.Children[v1alpha1.TargetHost] != test.children {
			t.Errorf("%s: %+v; want %d instances and %d children", name, got, test.instances, test.children)
		}
	}
}
