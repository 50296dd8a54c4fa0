package cli

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestUnknownFieldsOfAResourceNameTheRepair(t *testing.T) {
	const blueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: apps}
spec:
  schema: {apiVersion: v1, kind: App}
  resources:
  - id: web
    template: {apiVersion: v1, kind: ConfigMap}
    `
	for written, want := range map[string]string{
		"dependsOn: [db]":                  "write after: [ID]",
		"includeWhen:\n    - ${a ? b : c}": "put the whole expression in quotes",
	} {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(blueprint+written), object); err != nil {
			t.Fatal(err)
		}
		if _, errs := decodeBlueprint(object); len(errs) == 0 || !strings.Contains(errs[0].Detail, want) {
			t.Errorf("%s: got %v, want %q", written, errs, want)
		}
	}
}
