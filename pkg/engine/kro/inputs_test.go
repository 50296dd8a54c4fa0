package kro

import (
	"slices"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAFieldReadsWhatTheListOfItsForEachVariableReads(t *testing.T) {
	program, errs := Compile(blueprintFromYAML(t, []byte(`
metadata: {name: ones}
spec:
  schema: {kind: One, apiVersion: v1, group: example.org, spec: {names: '[]string'}}
  resources:
  - id: settings
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
  - id: copies
    forEach: [{zone: '${settings.data.zones.split(",")}'}, {chosen: '${schema.spec.names}'}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: '${zone}-${chosen}'}, data: {zone: '${zone}', chosen: '${chosen}'}}
`)), testExport, kindsForTest(t), Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	ev := &evaluation{graph: program.Graph.(*compiledGraph)}
	for path, want := range map[string][]v1alpha1.NodeID{"data.zone": {"settings"}, "data.chosen": nil} {
		if got := ev.FieldInputs("copies", path); !slices.Equal(got, want) {
			t.Errorf("%s reads %v, want %v", path, got, want)
		}
	}
}
