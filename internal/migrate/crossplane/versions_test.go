package crossplane_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/migrate/crossplane"
)

func withVersions(t *testing.T, versions string) *crossplane.API {
	t.Helper()
	apis, notes := crossplane.Read([]*unstructured.Unstructured{
		parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v2, kind: CompositeResourceDefinition,
  spec: {group: example.org, names: {kind: App, plural: apps}, versions: [`+versions+`]}}`),
		parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v1, kind: Composition, metadata: {name: apps}, spec: {
  compositeTypeRef: {apiVersion: example.org/v1, kind: App}, pipeline: [{step: one, functionRef: {name: one}, input: `+oneConfigMap+`}]}}`),
	}, nil)
	if len(apis) != 1 {
		t.Fatal(notes)
	}
	return apis[0]
}

func TestAnEarlierVersionMayLackOptionalFields(t *testing.T) {
	for current, isServed := range map[string]bool{
		`description: New., properties: {a: {type: string}}`:                        true,
		`properties: {a: {type: string}, added: {type: string}}`:                    true,
		`required: [added], properties: {a: {type: string}, added: {type: string}}`: false,
		`properties: {a: {type: integer}}`:                                          false,
		`properties: {added: {type: string}}`:                                       false,
	} {
		for _, field := range []string{"OBJECT", "{type: array, items: OBJECT}", "{type: object, additionalProperties: OBJECT}"} {
			schema := func(object string) string {
				return `served: true, schema: {openAPIV3Schema: {properties: {spec: {type: object, properties: {field: ` +
					strings.Replace(field, "OBJECT", "{type: object, "+object+"}", 1) + `}}}}}`
			}
			api := withVersions(t, `{name: v1beta1, deprecated: true, deprecationWarning: Move., `+schema(`properties: {a: {type: string}}`)+`}, {name: v1, `+schema(current)+`}`)
			note := "since it differs"
			if isServed {
				note = "deprecationWarning: clients get krop's own warning"
			}
			previous := compiledOnHost(t, api, note).Schema.PreviousVersions
			if text := asJSON(t, previous); (len(previous) == 1) != isServed || strings.Contains(text, "added") || isServed && !strings.Contains(text, `"a"`) {
				t.Errorf("%s in %s: got %s", current, field, text)
			}
		}
	}
}

func TestTheAuthorsColumnsAreAddedToTheDefaults(t *testing.T) {
	for columns, want := range map[string]string{
		``: "",
		`{name: ID, type: string, jsonPath: .metadata.uid}`:    "ID State Ready Age",
		`{name: READY, type: string, jsonPath: .metadata.uid}`: "READY State Age",
	} {
		var names []string
		for _, column := range compiledOnHost(t, withVersions(t, `{name: v1, additionalPrinterColumns: [`+columns+`]}`)).Schema.AdditionalPrinterColumns {
			names = append(names, column.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: got %q, want %q", columns, got, want)
		}
	}
}
