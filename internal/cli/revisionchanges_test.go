package cli

import (
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestTheHistoryNamesWhatARevisionHasChanged(t *testing.T) {
	parse := func(text string) (spec v1alpha1.ResourceGraphDefinitionSpec) {
		if err := yaml.UnmarshalStrict([]byte(text), &spec); err != nil {
			t.Fatal(err)
		}
		return spec
	}
	before := parse(`{schema: {kind: A}, resources: [{id: web, template: {a: 1, b: 2}}, {id: db, template: {}}]}`)
	for after, want := range map[string]string{
		`{schema: {kind: A}, resources: [{id: db, target: consumer, template: {}}, {id: web, template: {b: 2, a: 1}}]}`:     "no resource or field",
		`{schema: {kind: A}, resources: [{id: web, template: {a: 2, b: 2}}, {id: cache, template: {}}]}`:                    "added cache; changed web; removed db",
		`{schema: {kind: A, spec: {size: string}}, resources: [{id: web, template: {a: 1, b: 2}}, {id: db, template: {}}]}`: "changed spec.schema",
	} {
		if got := describeChanges(before, parse(after)); got != want {
			t.Errorf("%s: got %q, want %q", after, got, want)
		}
	}
}
