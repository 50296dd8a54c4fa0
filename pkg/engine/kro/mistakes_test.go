package kro

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// faulty is a blueprint with room for a mistake.
const faulty = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: faulty}
spec:
  schema:
    group: authoring.example.org
    apiVersion: v1alpha1
    kind: Faulty
    spec: {count: integer, name: string, tags: "[]string", tree: {leaf: string}}
%s
  resources:
%s
  - id: fine
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: fine}}
`

// mistakes are refused by the compiler: where, and in which words.
var mistakes = []struct {
	name             string
	schema, resource string
	field            string
	words            []string
}{
	{
		name:   "condition of krop's own",
		schema: `    status: {conditions: ['${runtime.newCondition({type: "Synced", status: "True"})}']}`,
		field:  "spec.schema.status.conditions[0]", words: []string{`"Synced"`, "krop's own"},
	},
	{
		name:   "state that is no string",
		schema: `    status: {state: '${size(schema.metadata.name)}'}`,
		field:  "spec.schema.status.state", words: []string{"expected string", "integer"},
	},
	{
		name:   "status field of krop's own",
		schema: `    status: {composition: "${fine.metadata.name}"}`,
		field:  "spec.schema.status.composition", words: []string{"krop's own"},
	},
	{
		name:   "status without expression",
		schema: `    status: {text: fixed}`,
		field:  "spec.schema.status.text", words: []string{"expression"},
	},
	{
		name:   "status of an unknown field",
		schema: `    status: {text: "${schema.spec.nickname}"}`,
		field:  "spec.schema.status.text", words: []string{"nickname"},
	},
	{
		name:   "column of an unknown field",
		schema: `    additionalPrinterColumns: [{name: Size, type: integer, jsonPath: .spec.size}]`,
		field:  "spec.schema.additionalPrinterColumns[0].jsonPath", words: []string{`"size"`, "count"},
	},
	{
		name:   "types in a circle",
		schema: `    types: {A: {b: B}, B: {a: A}}`,
		field:  "spec.schema.types.A", words: []string{"A -> B -> A"},
	},
	{
		name:     "id",
		resource: `  - {id: not-camel, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[0].id", words: []string{"lowerCamelCase"},
	},
	{
		name:     "id twice",
		resource: `  - {id: fine, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[1].id", words: []string{"Duplicate", "spec.resources[0].id"},
	},
	{
		name: "cycle",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "${b.metadata.name}"}}}
  - {id: b, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {x: "${a.metadata.name}"}}}`,
		field: "spec.resources[0]", words: []string{"a -> b -> a"},
	},
	{
		name:     "nominal type",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "${schema.spec.count}"}}}`,
		field:    "spec.resources[0].template.data.x", words: []string{"expected string", "found int"},
	},
	{
		name:     "interpolated type",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "n: ${schema.spec.count}"}}}`,
		field:    "spec.resources[0].template.data.x", words: []string{"(string, int)"},
	},
	{
		name:     "unknown field in a template",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, dta: {x: y}}}`,
		field:    "spec.resources[0].template.dta", words: []string{"no such field", "data"},
	},
	{
		name:     "unknown field in an expression",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "${schema.spec.tree.laef}"}}}`,
		field:    "spec.resources[0].template.data.x", words: []string{`laef`},
	},
	{
		name:     "unknown resource in an expression",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "${fnie.data.x}"}}}`,
		field:    "spec.resources[0].template.data.x", words: []string{"fnie"},
	},
	{
		name:     "includeWhen that gives no bool",
		resource: `  - {id: a, includeWhen: ["${schema.spec.name}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[0].includeWhen[0]", words: []string{"expected bool", "found string"},
	},
	{
		name:     "readyWhen that reads others",
		resource: `  - {id: a, readyWhen: ["${fine.metadata.name == 'x'}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[0].readyWhen[0]", words: []string{`"a"`, `"fine"`},
	},
	{
		name:     "forEach over no list",
		resource: `  - {id: a, forEach: [{number: "${schema.spec.count}"}], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${string(number)}"}}}`,
		field:    "spec.resources[0].forEach[0].number", words: []string{"expected a list", "found int"},
	},
	{
		name:     "forEach of eleven axes",
		resource: "  - {id: a, forEach: [" + elevenAxes() + `], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[0].forEach", words: []string{"11", "the limit is 10"},
	},
	{
		name:     "forEach with one name for all",
		resource: `  - {id: a, forEach: [{tag: "${schema.spec.tags}"}], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[0].forEach[0].tag", words: []string{"metadata.name"},
	},
	{
		name:     "omit in a name",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${omit()}"}}}`,
		field:    "spec.resources[0].template.metadata.name", words: []string{"can't be left out"},
	},
	{
		name:     "definition of a kind with expressions",
		resource: `  - {id: a, target: provider, template: {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: a}, spec: {group: "${schema.spec.name}"}}}`,
		field:    "spec.resources[0].template.spec.group", words: []string{"only in its metadata"},
	},
	{
		name:     "namespace on a cluster-scoped child",
		resource: `  - {id: a, template: {apiVersion: v1, kind: Namespace, metadata: {name: a, namespace: b}}}`,
		field:    "spec.resources[0].template.metadata.namespace", words: []string{"cluster-scoped"},
	},
	{
		name:     "no namespace in the provider's workspace",
		resource: `  - {id: a, target: provider, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}`,
		field:    "spec.resources[0].template.metadata.namespace", words: []string{"provider"},
	},
}

func elevenAxes() string {
	var axes []string
	for axis := 'a'; axis <= 'k'; axis++ {
		axes = append(axes, fmt.Sprintf(`{%c: "${['x']}"}`, axis))
	}
	return strings.Join(axes, ", ")
}

func TestMistakesAreNamedWhereTheyAre(t *testing.T) {
	compile := func(t *testing.T, schema, resource string) field.ErrorList {
		_, errs := Compile(blueprintFromYAML(t, fmt.Appendf(nil, faulty, schema, resource)), testExport, kindsForTest(t), Limits{})
		return errs
	}
	if errs := compile(t, "", ""); len(errs) > 0 {
		t.Fatalf("without a mistake it isn't accepted: %v", errs)
	}
	for _, mistake := range mistakes {
		t.Run(mistake.name, func(t *testing.T) {
			errs := compile(t, mistake.schema, mistake.resource)
			at := slices.IndexFunc(errs, func(err *field.Error) bool { return err.Field == mistake.field })
			if at < 0 {
				t.Fatalf("no error at %s: %v", mistake.field, errs)
			}
			for _, want := range mistake.words {
				if !strings.Contains(errs[at].Error(), want) {
					t.Errorf("%q is missing in: %v", want, errs[at])
				}
			}
		})
	}
}
