package kro

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestKrosAnnotationIsTheDeletionPolicy(t *testing.T) {
	for _, test := range []struct {
		field, annotation string
		want              v1alpha1.DeletionPolicy // empty if it is rejected
	}{
		{"Delete", "Orphaned", v1alpha1.DeletionOrphan},
		{"Delete", "Delete", v1alpha1.DeletionDelete},
		{"Retain", "Orphaned", v1alpha1.DeletionRetain},
		{"Orphan", "Delete", v1alpha1.DeletionOrphan},
		{"Delete", "orphaned", ""},
		{"Delete", "{a: b}", ""},
		{"Delete", `"${schema.spec.name}"`, ""},
	} {
		blueprint := editedStores(t, "id: flags", "id: flags, deletionPolicy: "+test.field,
			"name: f}", "name: f, annotations: {kro.run/deletion-policy: "+test.annotation+"}}")
		var got v1alpha1.DeletionPolicy
		program, errs := Compile(blueprint, testExport, kindsForTest(t), Limits{})
		if len(errs) == 0 {
			got = program.Nodes[0].DeletionPolicy
		}
		if got != test.want {
			t.Errorf("%+v: got %q, %v", test, got, errs)
		}
		stored, errs := Revision.Compile(blueprint, testExport, kindsForTest(t), Limits{})
		if len(errs) > 0 || stored.Nodes[0].DeletionPolicy.Keeps() == (test.want == v1alpha1.DeletionDelete) {
			t.Errorf("%+v: a stored revision has another policy, or fails: %v", test, errs)
		}
	}
}
