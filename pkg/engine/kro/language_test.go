package kro

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

const dialSpec = `
type: object
properties:
  text: {type: string}
  maybe: {type: string, nullable: true}
  labels: {type: object, additionalProperties: {type: string}}
  free: &free {x-kubernetes-preserve-unknown-fields: true}
  bare: {}
  amount: {oneOf: [{type: string}, {type: number}]}
  many: {type: array, items: *free}
  part: &part {type: object, properties: {name: {type: string}, namespace: *free}}
  parts: {type: array, items: *part}
  byName: {type: object, additionalProperties: *part}
  narrow: {type: object, properties: {name: {type: string}}}
`

// compileDials compiles a blueprint whose resource "second" has this spec and more fields. It can read "first".
func compileDials(t *testing.T, fields, more string) (*engine.Program, field.ErrorList) {
	t.Helper()
	root, of := anyObject(), spec.Schema{}
	if err := yaml.Unmarshal([]byte(dialSpec), &of); err != nil {
		t.Fatal(err)
	}
	root.Extensions, root.Properties["spec"] = nil, of
	gv := schema.GroupVersion{Group: "example.org", Version: "v1"}
	return Compile(blueprintFromYAML(t, fmt.Appendf(nil, `
metadata: {name: ones}
spec:
  schema:
    {kind: One, apiVersion: v1, group: example.org, spec: {vars: 'map[string]string', free: object, count: integer},
     status: {nothing: '${has(schema.spec.count) ? dyn(1) : null}'}}
  resources:
  - id: first
    template:
      apiVersion: example.org/v1
      kind: Dial
      metadata: {name: first}
      spec: {free: {a: b, ok: true, list: [x]}, bare: {a: c}, amount: 1Gi, many: [d], part: {name: p}, parts: [{namespace: e}], byName: {k: {namespace: f}}}
  - id: second
    template: {apiVersion: example.org/v1, kind: Dial, metadata: {name: second}, spec: {%s}}
    %s
`, fields, more)), testExport, testKinds{gv.WithKind("Dial"): {GVR: gv.WithResource("dials"), Namespaced: true, Schema: root}}, Limits{})
}

func dials(t *testing.T, fields string) *engine.Program {
	t.Helper()
	program, errs := compileDials(t, fields, "")
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

// secondDial returns the rendered spec of "second" as JSON.
func secondDial(t *testing.T, program *engine.Program, instance map[string]any) string {
	t.Helper()
	evaluation := program.Graph.(*compiledGraph).start(oneInstance(instance))
	var rendered any
	for _, id := range []v1alpha1.NodeID{"first", "second"} {
		objects, err := evaluation.Desired(id)
		if err != nil {
			t.Fatal(err)
		}
		evaluation.Observe(id, objects)
		rendered = objects[0].Object["spec"]
	}
	raw, err := json.Marshal(rendered)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func wantDials(t *testing.T, rendered map[string]string) {
	t.Helper()
	for fields, want := range rendered {
		t.Run(fields, func(t *testing.T) {
			if got := secondDial(t, dials(t, fields), map[string]any{}); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestMapsAreIteratedInKeyOrder(t *testing.T) {
	// Each source gives a map with the keys of MAP, and each sink a list of them.
	sources := []string{
		`MAP`, `dyn(MAP)`, `[MAP][0]`, `{"m": MAP}.m`, `(true ? MAP : {})`, `optional.of(MAP).orValue({})`, `cel.bind(m, MAP, m)`,
		`MAP.merge({})`, `MAP.deepMerge({})`, `MAP.transformMap(k, v, v)`, `MAP.transformMapEntry(k, v, {k: v})`, `json.unmarshal(json.marshal(MAP))`,
	}
	sinks := []string{
		`MAP.map(k, k)`, `MAP.map(k, true, k)`, `MAP.filter(k, true)`, `MAP.transformList(k, v, k)`, `MAP.transformList(k, v, v == "v", k)`,
		`[MAP].map(m, m.map(k, k)).flatten()`, `optional.of(MAP).optMap(m, m.map(k, k)).value()`,
		`json.marshal(MAP).findAll("k[0-9]+")`, `json.encode(MAP.transformMap(k, v, v)).findAll("k[0-9]+")`, `"%s".format([MAP]).findAll("k[0-9]+")`,
	}
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for _, expression := range slices.Repeat(sinks, 12) {
		for _, inner := range []string{pick(sources...), pick(sources...), pick("schema.spec.vars", "schema.spec.free.vars")} {
			expression = strings.Replace(expression, "MAP", inner, 1)
		}
		vars := map[string]any{}
		for range 1 + random.IntN(30) {
			vars[fmt.Sprint("k", random.IntN(1000))] = "v"
		}
		t.Run(expression, func(t *testing.T) {
			got := secondDial(t, dials(t, "free: '${"+expression+"}'"), map[string]any{"vars": vars, "free": map[string]any{"vars": vars}})
			if want := `{"free":["` + strings.Join(slices.Sorted(maps.Keys(vars)), `","`) + `"]}`; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
	wantDials(t, map[string]string{
		`free: '${{10: 0, "a": 0, 9: 0, true: 0, -1: 0, false: 0}.map(k, k)}'`:   `{"free":[false,true,-1,9,10,"a"]}`,
		`free: '${url("https://example.org?c=1&b=1&a=1").getQuery().map(k, k)}'`: `{"free":["a","b","c"]}`,
		`free: '${[3, 1, 2].map(k, k)}'`:                                         `{"free":[3,1,2]}`,
	})
}

func TestSortingKeysIsPaidFor(t *testing.T) {
	const expression = `string(cel.bind(m, lists.range(500).transformMap(i, v, v), lists.range(500).all(i, m.exists(k, true))))`
	node := oneExpression(t, expression, Limits{budget.ExpressionCost: 50_000}).Plan(oneInstance(nil), "c", nil, nil).Nodes[0]
	if node.Outcome != engine.Failed || !strings.Contains(node.Err.Message, budget.Prefix) {
		t.Errorf("outcome is %s, want that a bound stops it", node.Outcome)
	}
}

func TestNullIsLeftOutUnlessTheKindAllowsIt(t *testing.T) {
	wantDials(t, map[string]string{
		`text: '${dyn(null)}', part: null, free: null`:      `{}`,
		`labels: '${{"a": null, "b": "c"}}'`:                `{"labels":{"b":"c"}}`,
		`parts: [null, {name: null, namespace: a}]`:         `{"parts":[{"namespace":"a"}]}`,
		`maybe: '${dyn(null)}', free: {a: null, b: [null]}`: `{"free":{"a":null,"b":[null]},"maybe":null}`,
	})
	status, pending, err := dials(t, "").Graph.(*compiledGraph).start(oneInstance(map[string]any{})).Status()
	if len(status)+len(pending) > 0 || err != nil {
		t.Errorf("status %v, pending %v, error %v: want none", status, pending, err)
	}
}

func TestFieldsWithoutATypeAreDyn(t *testing.T) {
	wantDials(t, map[string]string{
		`text: '${first.spec.free.a}${first.spec.bare.a}${first.spec.many[0]}${first.spec.amount}'`: `{"text":"bcd1Gi"}`,
		`text: '${first.spec.parts[0].namespace}${first.spec.byName.k.__namespace__}'`:              `{"text":"ef"}`,
		`text: '${has(first.spec.free) ? first.spec.part.?namespace.orValue("g") : ""}'`:            `{"text":"g"}`,
		`narrow: '${first.spec.part}'`: `{"narrow":{"name":"p"}}`,
	})
	if _, errs := compileDials(t, `text: '${first.spec.fre}'`, ""); len(errs) != 1 {
		t.Errorf("a misspelt field: %v, want one error", errs)
	}
}

func TestAnExpressionInAKeyGivesAWarning(t *testing.T) {
	warnings := dials(t, `many: [{'a/${schema.metadata.name}': b, '$c': d, '${e': f}]`).Warnings
	if len(warnings) != 1 || warnings[0].Field != "spec.resources[1].template.spec.many[0]" {
		t.Fatalf("got %v, want one for the map", warnings)
	}
	_, repair, _ := strings.Cut(strings.Replace(warnings[0].Message, "VALUE", `"b"`, 1), "such as ")
	wantDials(t, map[string]string{"labels: " + repair: `{"labels":{"a/o":"b"}}`})
	if got := dials(t, "many: ["+strings.Repeat(`{'${a}': b},`, maxKeyWarnings+1)+"]").Warnings; len(got) != maxKeyWarnings {
		t.Errorf("got %d warnings, want %d", len(got), maxKeyWarnings)
	}
}

func TestTheHintForAPlaceholderKeepsItAsText(t *testing.T) {
	for _, text := range []string{`${HOME}`, `${dir}`, `${PORT:-80}`, `${PORT-80}`, `${A:="b c"}`, `${#all[@]}`, `${f%.*}`, `${@}`, `${{ github.sha }}`, `${var.region}`} {
		_, errs := compileDials(t, "text: '${schema.metadata.name} "+text+"'", "")
		if len(errs) != 1 {
			t.Errorf("%s: %v, want one error", text, errs)
			continue
		}
		_, repair, _ := strings.Cut(errs[0].Detail, "as text, write ")
		wantDials(t, map[string]string{"text: 'echo " + repair + "'": fmt.Sprintf(`{"text":%q}`, "echo "+text)})
	}
}

func TestCommonMistakesShowTheRepair(t *testing.T) {
	for _, test := range []struct{ fields, more, want string }{
		{fields: `text: '${count}'`, want: "write schema.spec.count"},
		{fields: `text: '${schema.count}'`, want: "write schema.spec.count"},
		{fields: `text: '${metadata.name}'`, want: "write schema.metadata"},
		{fields: `text: '${schema.spec.vars.log-level}'`, want: `write ["log-level"]`},
		{fields: `text: '${schema.metadata.labels.example.org/team}'`, want: `write ["example.org/team"]`},
		{fields: `text: '${schema.spec.count}Gi'`, want: "string(VALUE)"},
		{fields: `text: 'a ${first.spec.part}'`, want: "json.marshal(VALUE)"},
		{fields: `text: 'a ${first.spec.?text}'`, want: `VALUE.orValue("")`},
		{fields: `text: '${true ? "a" : null}'`, want: "omit() instead of null"},
		{fields: `text: '${A:-${B}}'`, want: `${"${A:-${B}}"}`},
		{fields: `text: 80`, want: "in quotes"},
		{fields: `text: '${frist.spec.text}'`, want: "expected one of schema, first"},
		{fields: "text: '${" + strings.Repeat("A", maxHinted+1) + "}'", want: "expected one of schema, first"},
		{more: `includeWhen: ['schema.spec.count > 1']`, want: "write ${schema.spec.count > 1}"},
		{more: `includeWhen: ['${first.spec.free.ok}']`, want: "write ${bool(first.spec.free.ok)}"},
		{more: `forEach: [{x: '${first.spec.free.list}'}]`, want: "write ${(first.spec.free.list).map(x,x)}"},
	} {
		_, errs := compileDials(t, test.fields, test.more)
		if !slices.ContainsFunc(errs, func(err *field.Error) bool { return strings.HasSuffix(err.Detail, test.want) }) {
			t.Errorf("%s%s: %v, want one that ends in %s", test.fields, test.more, errs, test.want)
		}
	}
	if _, errs := compileDials(t, `text: '${"${A:-${B}}"}'`, `includeWhen: ['${bool(first.spec.free.ok)}']`); len(errs) > 0 {
		t.Errorf("the repairs are rejected: %v", errs)
	}
}

func TestThePluralNamesTheResource(t *testing.T) {
	with := func(plural string) (*engine.Program, field.ErrorList) {
		blueprint := editedStores(t)
		blueprint.Spec.Schema.Plural = plural
		return Compile(blueprint, testExport, kindsForTest(t), Limits{})
	}
	for plural, want := range map[string]string{"": "stores", "store": "store", "my-shops": "my-shops"} {
		if program, errs := with(plural); len(errs) > 0 || program.CRD.Spec.Names.Plural != want || program.CRD.Name != want+".example.org" {
			t.Errorf("%q: errors %v, want the resource %s", plural, errs, want)
		}
	}
	for _, plural := range []string{"Stores", "a.b", "a/b", "1s", strings.Repeat("s", 64)} {
		if _, errs := with(plural); len(errs) != 1 || errs[0].Field != "spec.schema.plural" {
			t.Errorf("%q: %v, want one error at the plural", plural, errs)
		}
	}
	if hashed, err := json.Marshal(engine.Defaulted(editedStores(t).Spec)); err != nil || strings.Contains(string(hashed), "plural") {
		t.Errorf("a blueprint without a plural gets another hash: %s, %v", hashed, err)
	}
}
