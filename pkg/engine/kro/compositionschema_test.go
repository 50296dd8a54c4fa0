package kro

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// testdata/composition.json is what the present storage format publishes. Change it only with a new stored field.
func TestTheSchemaOfACompositionIsThePublishedOne(t *testing.T) {
	published, err := os.ReadFile("testdata/composition.json")
	if err != nil {
		t.Fatal(err)
	}
	var want apiextensionsv1.JSONSchemaProps
	if err := json.Unmarshal(published, &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, compositionSchema()); diff != "" {
		t.Errorf("kcp would write each binding (-published +now):\n%s", diff)
	}
}
