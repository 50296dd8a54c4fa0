package kro

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestFieldsReadCoverAllThatAnExpressionMayRead(t *testing.T) {
	for _, test := range []struct{ status, ready, want string }{
		{status: `other.metadata.name`, want: "[]"},
		{status: `one.data.a`, want: "[[data a]]"},
		{status: `one.?data.?a.orValue("")`, want: "[[data a]]"},
		{status: `has(one.data.a)`, want: "[[data a]]"},
		{status: `one.data.a__dash__b`, want: "[[data]]"},
		{status: `one.data[schema.spec.key]`, want: "[[data]]"},
		{status: `other.metadata.labels[?one.data.a].orValue("")`, want: "[[data a]]"},
		{status: `string(dyn(one)[schema.spec.key].a)`, want: "[[]]"},
		{status: `many.map(m, m.data.a)`, want: "[[]]"},
		{status: `["a"].map(k, k + one.data.b)`, want: "[[data b]]"},
		{status: `other.metadata.name`, ready: `'${each.data.a == ""}'`, want: "[[data a]]"},
	} {
		program, errs := Compile(blueprintFromYAML(t, []byte(`
metadata: {name: ones}
spec:
  schema: {kind: One, apiVersion: v1, group: example.org, spec: {key: string}, status: {value: '${`+test.status+`}'}}
  resources:
  - {id: one, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: one}}}
  - {id: other, template: {apiVersion: v1, kind: Secret, metadata: {name: other}}}
  - id: many
    forEach: [{zone: '${["a", "b"]}'}]
    readyWhen: [`+test.ready+`]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: '${zone}'}}
`)), testExport, kindsForTest(t), Limits{})
		if len(errs) > 0 {
			t.Errorf("%+v: %v", test, errs.ToAggregate())
			continue
		}
		read := program.Graph.(*compiledGraph).FieldsRead(schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"})
		if got := fmt.Sprint(read); got != test.want {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}
