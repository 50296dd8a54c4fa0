package kro

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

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

func TestAnUpdateOnlyHasTheInputsOfTheFieldsThatItChanges(t *testing.T) {
	program, errs := Compile(blueprintFromYAML(t, []byte(`
metadata: {name: ones}
spec:
  schema: {kind: One, apiVersion: v1, group: example.org, spec: {name: string}}
  resources:
  - id: settings
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
  - id: copy
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: copy, finalizers: ['${schema.spec.?name}', '${settings.data.last}']}
      stringData: {constant: a, copied: '${settings.data.?value}'}
`)), testExport, kindsForTest(t), Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	secret := func(fields string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("{apiVersion: v1, kind: Secret, "+fields+"}"), object); err != nil {
			t.Fatal(err)
		}
		return object
	}
	ev := &evaluation{graph: program.Graph.(*compiledGraph)}
	for _, c := range []struct {
		desired, live string
		inputs        int
	}{
		{"stringData: {constant: b, copied: a}", "data: {constant: YQ==, copied: YQ==}", 0},
		{"stringData: {copied: b}", "data: {copied: YQ==}", 1},
		{"stringData: {}", "data: {copied: YQ==}", 1},
		{"data: {}, metadata: {finalizers: [a, c]}", "metadata: {finalizers: [b, c]}", 0},
		{"data: {}, metadata: {finalizers: [a, b]}", "metadata: {finalizers: [a, c]}", 1},
		{"data: {}, metadata: {finalizers: [b]}", "metadata: {finalizers: [c]}", 1},
	} {
		if got := ev.ChangedInputs("copy", secret(c.desired), secret(c.live)); len(got) != c.inputs {
			t.Errorf("%+v has the inputs %v", c, got)
		}
	}
}
