package crossplane_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

func parse[T any](t *testing.T, text string) (out T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &out); err != nil {
		t.Fatalf("%v:\n%s", err, text)
	}
	return out
}

// convert imports a definition with a schema, and a Composition with one step.
func convert(t *testing.T, schema, input string) (*v1alpha1.ResourceGraphDefinition, []crossplane.Note) {
	t.Helper()
	return blueprintOf(t, []*unstructured.Unstructured{
		parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v2, kind: CompositeResourceDefinition, spec: {group: example.org,
  names: {kind: App, plural: apps}, versions: [{name: v1, schema: {openAPIV3Schema: {properties: `+schema+`}}}]}}`),
		parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v1, kind: Composition, metadata: {name: apps}, spec: {
  compositeTypeRef: {apiVersion: example.org/v1, kind: App}, pipeline: [{step: one, functionRef: {name: one}, input: `+input+`}]}}`),
	})
}

// blueprintOf imports objects that define one API.
func blueprintOf(t *testing.T, objects []*unstructured.Unstructured) (*v1alpha1.ResourceGraphDefinition, []crossplane.Note) {
	t.Helper()
	apis, notes := crossplane.Read(objects, nil)
	known, err := builtin.New()
	if len(apis) != 1 || err != nil {
		t.Fatal(notes, err)
	}
	text, notes, err := apis[0].Blueprint(crossplane.Options{Kinds: known})
	if err != nil {
		t.Fatal(err)
	}
	return parse[*v1alpha1.ResourceGraphDefinition](t, text), notes
}

const oneConfigMap = `{apiVersion: pt.fn.crossplane.io/v1beta1, kind: Resources, resources: [{name: a, base: {apiVersion: v1, kind: ConfigMap}}]}`

// served is the schema that consumers get.
func served(t *testing.T, blueprint *v1alpha1.ResourceGraphDefinition) map[string]apiextensionsv1.JSONSchemaProps {
	t.Helper()
	known, _ := builtin.New()
	program, errs := kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider"}, known, kro.Limits{})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	return program.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties
}

func asJSON(t *testing.T, value any) string {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var awkwardTexts = []string{
	"", "yes", "n", "1e3", "null", "<<", `say "hi"`, `C:\new\table`, `\`, `"`, "a | b=c", "<a> & [b", "${x}", "größe 🙂", "a\tb", "\u0085", "\ue000\n",
	"two\nlines", "space at the end \nof a line\n", "\n  indented\nless", "  first\nsecond\n\n", "a\r\nb", "---\n...\n",
}

func TestAFieldIsServedAsItWasDefined(t *testing.T) {
	fields := []string{
		`{type: string, minLength: 1, maxLength: 9, pattern: '^\d+ "[a|b]\\$', description: "Two\nlines, \"quoted\" | \\n"}`,
		`{type: string, enum: [a, b c, 'd"e'], default: a}`,
		`{type: integer, enum: [1, 2], minimum: -1, maximum: 10000000000, default: 2}`,
		`{type: number, minimum: 0.25, default: 0.5}`,
		`{type: boolean, default: false}`,
		`{type: string, maxLength: 9, x-kubernetes-validations: [{rule: 'self != "a b"'}, {rule: "self.matches('^\\\\w+$')"}]}`,
		`{type: array, minItems: 1, maxItems: 3, x-kubernetes-list-type: set, default: [a, "b ]"], items: {type: string, maxLength: 5}}`,
		`{type: array, items: {type: array, items: {type: integer, minimum: 0}}}`,
		`{type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name], items: {type: object, description: A port., required: [name],
  properties: {name: {type: string}, "on": {type: boolean, default: true}}}}`,
		`{type: object, default: {a: b}, additionalProperties: {type: string, enum: [b]}}`,
		`{type: object, x-kubernetes-preserve-unknown-fields: true}`,
		`{type: string, enum: ["a,b", "", " c", " not=x"]}`,
		`{type: string, nullable: true, enum: [a, null], format: email}`,
		`{type: number, enum: [1, 2.5]}`,
		`{type: number, minimum: 0, exclusiveMinimum: true, maximum: 9, exclusiveMaximum: true, multipleOf: 0.5}`,
		`{type: array, items: {type: array, items: {type: string, enum: ["", FAST]}}}`,
		`{x-kubernetes-int-or-string: true, anyOf: [{type: integer}, {type: string}], pattern: '^\d+$', default: 80}`,
		`{x-kubernetes-int-or-string: true, default: "80"}`,
		`{x-kubernetes-preserve-unknown-fields: true, default: "1"}`,
		`{type: object, x-kubernetes-preserve-unknown-fields: true, x-kubernetes-embedded-resource: true}`,
		`{type: object, x-kubernetes-preserve-unknown-fields: true, properties: {a: {type: string, default: b}}}`,
		`{type: object, minProperties: 1, maxProperties: 2, x-kubernetes-map-type: atomic, additionalProperties: {type: string}}`,
		`{type: object, oneOf: [{required: [a]}, {required: [b]}], not: {required: [a, b]}, properties: {a: {type: string}, b: {type: string}}}`,
		`{type: object, properties: {a: {type: integer}}, x-kubernetes-validations: [
  {rule: "self.a <\n 9", message: 'say "less" message=x', reason: FieldValueForbidden, fieldPath: .a},
  {rule: "oldSelf.hasValue() || self.a > 0", optionalOldSelf: true, messageExpression: '"too " + "small"'}]}`,
		// None of these objects may appear by itself.
		`{type: object, properties: {backup: {type: object, properties: {days: {type: integer, default: 7}}}}}`,
		`{type: object, default: {}, properties: {days: {type: integer, default: 7}}}`,
		`{type: object, required: [a], properties: {a: {type: object, description: One., properties: {a: {type: object, description: Two., properties: {b: {type: string}}}}}}}`,
	}
	for _, text := range awkwardTexts {
		fields = append(fields, fmt.Sprintf(`{type: string, default: %s}`, strings.ReplaceAll(asJSON(t, text), "\u0085", `\u0085`)))
	}
	for _, field := range fields {
		blueprint, notes := convert(t, `{spec: {type: object, properties: {field: `+field+`}}}`, oneConfigMap)
		got := asJSON(t, served(t, blueprint)["spec"].Properties["field"])
		if diff := cmp.Diff(parse[any](t, field), parse[any](t, strings.ReplaceAll(got, "\u0085", `\u0085`))); diff != "" || len(notes) > 0 {
			t.Errorf("%s: %v\n%s", field, notes, diff)
		}
	}
}

func TestStatusFieldsKeepTheirTypes(t *testing.T) {
	blueprint, _ := convert(t, `{status: {type: object, properties: {a: {type: string}, b: {type: integer}, namespace: {type: number},
  in: {type: object, properties: {a-b: {type: boolean}}}, list: {type: array, items: {type: string}}}}}`, oneConfigMap)
	status := served(t, blueprint)["status"].Properties
	got := []string{status["a"].Type, status["b"].Type, status["namespace"].Type, status["in"].Properties["a-b"].Type, status["list"].Type}
	if diff := cmp.Diff([]string{"string", "integer", "number", "boolean", ""}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAnInputIsCopiedExactly(t *testing.T) {
	for _, text := range awkwardTexts {
		quoted := strings.ReplaceAll(asJSON(t, text), "\u0085", `\u0085`)
		input := fmt.Sprintf(`{text: %s, list: [%[1]s, {nothing: null}], number: 1.5}`, quoted)
		blueprint, _ := convert(t, `{}`, input)
		var got any
		if err := json.Unmarshal(blueprint.Spec.Pipeline.Steps[0].Input.Raw, &got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(parse[any](t, input), got); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}
