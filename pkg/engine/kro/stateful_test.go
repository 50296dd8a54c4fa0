package kro

import (
	"testing"

	kroschema "github.com/kubernetes-sigs/kro/pkg/graph/schema"
)

// Each kind has krop's fields in its status. If one were a sign of state, every nested instance would hold data.
func TestKropsOwnFieldsAreNoSignOfState(t *testing.T) {
	kind, err := kroschema.ConvertJSONSchemaPropsToSpecSchema(compiled(t, chain(1)).CRD.Spec.Versions[0].Schema.OpenAPIV3Schema)
	if err != nil {
		t.Fatal(err)
	}
	if hasStorage(kind) {
		t.Error("a field that krop adds to a kind is named after a storage class or a volume claim")
	}
}
