package kind

import (
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/budget"
)

func TestPatternsInAlternativesAndMessagesAreBounded(t *testing.T) {
	everything := strings.Repeat("(.{1000})?", 9) + "b"
	for name, color := range map[string]apiextensionsv1.JSONSchemaProps{
		"anyOf":             {Type: "string", AnyOf: []apiextensionsv1.JSONSchemaProps{{Not: &apiextensionsv1.JSONSchemaProps{Pattern: everything}}}},
		"messageExpression": {Type: "string", XValidations: apiextensionsv1.ValidationRules{{Rule: "false", MessageExpression: "self.find('" + everything + "')"}}},
	} {
		kind, err := New(definition(t, newGroup(), func(crd *apiextensionsv1.CustomResourceDefinition) {
			crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties["color"] = color
		}))
		if err != nil {
			t.Fatal(err)
		}
		problems := kind.Normalize(t.Context(), colored(kind, strings.Repeat("a", 10_000)), nil)
		if err := problems.ToAggregate(); err == nil || !strings.Contains(err.Error(), budget.PatternSteps.Of) {
			t.Errorf("%s: got %.500v", name, err)
		}
	}
}
