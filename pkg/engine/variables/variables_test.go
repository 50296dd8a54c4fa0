package variables_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

const declared = `
variables:
  name: ${schema.metadata.name}-db
  sum: ${1 + 2}
  port: 9007199254740993
  namespace: plain
  dollar: $
  braces: "{a}"
  server: ${db}
  names: {size: 1, first: "${variables.name}"}
`

func specOf(t *testing.T, text string) *v1alpha1.ResourceGraphDefinitionSpec {
	t.Helper()
	spec := &v1alpha1.ResourceGraphDefinitionSpec{}
	if err := yaml.UnmarshalStrict([]byte(text), spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

func withField(value string) string { return "resources:\n- template:\n    a: " + value }

func TestAReadIsReplacedByTheValue(t *testing.T) {
	for read, want := range map[string]string{
		`${variables.port}`:                        `9007199254740993`,
		`${ variables . names }`:                   `{size: 1, first: "${schema.metadata.name}-db"}`,
		`a-${variables.names.first}-b`:             `a-${schema.metadata.name}-db-b`,
		`${variables.namespace}.svc`:               `plain.svc`,
		`${variables.sum * variables.sum}`:         `${(1 + 2) * (1 + 2)}`,
		`${variables.server.status.ip}`:            `${db.status.ip}`,
		`${variables.name.size()}`:                 `${(schema.metadata.name + "-db").size()}`,
		`${variables.names.size()}`:                `'${({"first": schema.metadata.name + "-db", "size": 1}).size()}'`,
		`${has(variables.server.status)}`:          `${has(db.status)}`,
		`${variables.server.?a.optMap(db, db)}`:    `${db.?a.optMap(db, db)}`,
		`"${'ü😀' +\n 'é' + variables.namespace}"`:  `"${'ü😀' +\n 'é' + \"plain\"}"`,
		`${variables.dollar}${variables.braces}`:   `${"$"}${"{a}"}`,
		`variables.name ${"${variables.name}"} ${`: ``,
		`${db.variables.name}`:                     ``,
		`${db.map(variables, variables.name)}`:     ``,
	} {
		if want == "" {
			want = read
		}
		got, _, errs := variables.Expand(specOf(t, declared+withField(read)))
		if len(errs) > 0 || !reflect.DeepEqual(got, specOf(t, withField(want))) {
			t.Errorf("%s gives %s, want %s: %v", read, got.Resources[0].Template.Raw, want, errs)
		}
	}
}

func TestAllFieldsWithExpressionsAreExpandedInACopy(t *testing.T) {
	const fields = `
schema: {status: {a: READ}}
hosts: {select: READ}
pipeline: {steps: [{includeWhen: [READ], input: {a: "${variables.sum}"}}]}
resources:
- template: {kind: "${variables.sum}", spec: {kind: [READ]}}
  includeWhen: [READ]
  readyWhen: [READ]
  forEach: [{a: READ}]
  generate: {a: {renewOn: READ}}
  externalRef: {metadata: {name: READ, namespace: READ, selector: READ}}
  produced: {namespace: READ}
`
	text := declared + strings.ReplaceAll(fields, "READ", `"${variables.sum}"`)
	written := specOf(t, text)
	if got := variables.Expanded(written); !reflect.DeepEqual(got, specOf(t, strings.ReplaceAll(fields, "READ", `"${1 + 2}"`))) {
		shown, _ := json.Marshal(got)
		t.Errorf("got %s", shown)
	}
	if !reflect.DeepEqual(written, specOf(t, text)) {
		t.Error("the written spec has changed")
	}
}

func TestEachMistakeIsOneError(t *testing.T) {
	chained := func(length int, value string) string {
		text := "  v0: x\n"
		for i := range length {
			text += fmt.Sprintf("  v%d: %s\n", i+1, strings.ReplaceAll(value, "READ", fmt.Sprintf("${variables.v%d}", i)))
		}
		return text
	}
	for more, want := range map[string]string{
		withField("${variables.nome}"):                   `template.a: Invalid value: unknown variable "nome"`,
		withField("${variables.names.last}"):             `no field "last"`,
		withField(`${variables["name"]}`):                "expected variables.NAME",
		withField(`${has(variables.name)}`):              "expected variables.NAME",
		withField("${[1].map(db, variables.server)}"):    `variables.server reads "db"`,
		withField("${cel.bind(db,1, variables.server)}"): `variables.server reads "db"`,
		"  a: ${variables.b}\n  b: ${variables.a}":       "a -> b -> a",
		"  my-name: x":           "lowerCamelCase",
		"  on: x":                "quotes",
		"  empty:":               "expected a value",
		chained(60, "READREAD"):  "bytes",
		chained(110, `["READ"]`): "depth",
	} {
		if _, _, errs := variables.Expand(specOf(t, declared+more)); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%.80s: got %v, want %s", more, errs, want)
		}
	}
}
