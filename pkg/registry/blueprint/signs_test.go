package blueprint

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestTheCheckOfEditsSeesAFinalizerBeforeTheInventoryDoes(t *testing.T) {
	row := v1alpha1.ComposedResource{
		APIVersion: "example.org/v1", Resource: "clusters", Name: "db", UID: "1", HoldsData: v1alpha1.DataNone, DataBasis: v1alpha1.DataDetected,
	}
	presumed := row
	presumed.HoldsData, presumed.DataBasis = v1alpha1.DataHeld, v1alpha1.DataPresumed
	for want, finalizers := range [][]string{nil, {"example.org/volumes"}} {
		live := &unstructured.Unstructured{}
		live.SetFinalizers(finalizers)
		for _, row := range []v1alpha1.ComposedResource{row, presumed} {
			got := candidate{undeclared: []v1alpha1.ComposedResource{row}}.withSigns(engine.Observed{row.Key(): live})
			if len(got.data) != want {
				t.Errorf("%s, with the finalizers %v: the data is %v", row.DataBasis, finalizers, got.data)
			}
		}
	}
}
