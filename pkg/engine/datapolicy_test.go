package engine_test

import (
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAChosenPolicyKeepsDataThatOnlyTheInventoryKnowsWithItsNamespace(t *testing.T) {
	rows := []v1alpha1.ComposedResource{
		{ID: "space", APIVersion: "v1", Resource: "namespaces", Name: "team", HoldsData: v1alpha1.DataNone, DataBasis: v1alpha1.DataDeclared},
		{ID: "bucket", APIVersion: "example.org/v1", Resource: "buckets", Namespace: "team", Name: "a", HoldsData: v1alpha1.DataHeld, DataBasis: v1alpha1.DataDetected},
	}
	program := &engine.Program{Nodes: []engine.Node{{ID: "space", GVR: rows[0].GVR(), Data: new(false)}, {ID: "bucket", GVR: rows[1].GVR()}}}
	chosen := composed("Retain")
	if err := errors.Join(engine.SetComposition(chosen, v1alpha1.Composition{Resources: rows}), program.ChooseDataPolicy(chosen)); err != nil {
		t.Fatal(err)
	}
	got, err := engine.CompositionOf(chosen)
	if err != nil {
		t.Fatal(err)
	}
	for i := range rows {
		if policy := got.Resources[i].DeletionPolicy; policy != v1alpha1.DeletionRetain {
			t.Errorf("%s has the policy %q, want Retain", rows[i].ID, policy)
		}
	}
}
