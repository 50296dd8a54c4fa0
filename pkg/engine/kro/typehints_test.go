package kro

import (
	"fmt"
	"strings"
	"testing"
)

func TestErrorsOfTypesShowARepairThatWorks(t *testing.T) {
	const blueprint = `
spec:
  schema:
    kind: Thing
    apiVersion: v1
    types: {Pair: {name: string}}
    spec: {env: "[]Pair", day: Pair, night: Pair, size: integer}
  resources:
  - {id: reader, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: %q}}}`
	instance := instanceFromYAML(t, []byte(strings.Replace(webInstance, "{}", "{env: [{name: e}], day: {name: d}, night: {name: z}, size: 2}", 1)))
	text := func(expression string) []byte {
		return fmt.Appendf(nil, blueprint, "${json.marshal("+strings.ReplaceAll(expression, "@", "schema.spec.")+")}")
	}
	for _, c := range []struct{ wrong, hint, repaired, want string }{
		{`[{"name": "a"}] + @env`, "A.map(x, dyn(x)) + B", `[{"name": "a"}].map(x, dyn(x)) + @env`, `[{"name":"a"},{"name":"e"}]`},
		{`@env + [{"name": "a"}]`, "A.map(x, dyn(x)) + B", `@env.map(x, dyn(x)) + [{"name": "a"}]`, `[{"name":"e"},{"name":"a"}]`},
		{`true ? @night : @day`, "? dyn(A) : dyn(B)", `true ? dyn(@night) : dyn(@day)`, `{"name":"z"}`},
		{`@day == {"name": "d"}`, "dyn(A) == dyn(B)", `dyn(@day) == dyn({"name": "d"})`, `true`},
		{`@?day.orValue({})`, "orValue(dyn(VALUE))", `@?day.orValue(dyn({}))`, `{"name":"d"}`},
		{`@day.merge({"a": 1})`, "dyn(A).merge(dyn(B))", `dyn(@day).merge(dyn({"a": 1}))`, `{"a":1,"name":"d"}`},
		{`{"a": 1} + {"b": 2}`, "A.merge(B)", `{"a": 1}.merge({"b": 2})`, `{"a":1,"b":2}`},
		{`@size * 1.5`, "double(VALUE)", `double(@size) * 1.5`, `3`},
		{`@size == "2"`, "string(VALUE)", `string(@size) == "2"`, `true`},
		{`@?size > 1`, "orValue", `@?size.orValue(0) > 1`, `true`},
		{`@size.orValue(1)`, "a.?b", `@?size.orValue(1)`, `2`},
		{`@day ? 1 : 2`, "has(FIELD)", `has(@day) ? 1 : 2`, `1`},
	} {
		_, errs := Compile(blueprintFromYAML(t, text(c.wrong)), testExport, kindsForTest(t), Limits{})
		if len(errs) != 1 || !strings.Contains(errs[0].Detail, c.hint) {
			t.Errorf("%s: got %v, want %s", c.wrong, errs, c.hint)
		}
		plan := compiled(t, blueprintFromYAML(t, text(c.repaired))).Plan(instance, "consumer1", nil, nil)
		if got := readersValue(plan); got != c.want {
			t.Errorf("%s gives %s, want %s: %v", c.repaired, got, c.want, plan.Nodes[0].Err)
		}
	}
}
