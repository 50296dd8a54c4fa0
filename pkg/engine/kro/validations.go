package kro

import (
	"context"
	"slices"

	"github.com/kubernetes-sigs/kro/pkg/simpleschema"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

func validationsPath() *field.Path { return field.NewPath("spec", "schema", "validations") }

// markersOfRule returns the expressions of a rule on the whole spec, which have the same bounds as those of fields.
func markersOfRule(rule fieldRule) []*simpleschema.Marker {
	markers := []*simpleschema.Marker{{MarkerType: simpleschema.MarkerTypeValidation, Value: rule.Rule}}
	if rule.MessageExpression != "" {
		markers = append(markers, &simpleschema.Marker{MarkerType: markerMessageExpression, Value: rule.MessageExpression})
	}
	return markers
}

// checkValidations returns the rules on the whole spec. One that must not run is replaced, since errors name the others by index.
func (c *compilation) checkValidations() []fieldRule {
	rules := slices.Clone(c.spec.Schema.Validations)
	if c.stage != Submitted {
		return rules
	}
	for i, rule := range rules {
		for _, problem := range c.ruleProblems(markersOfRule(rule)) {
			c.reject(field.Invalid(validationsPath().Index(i), rule.Rule, problem))
			rules[i] = fieldRule{Rule: "true"}
		}
	}
	return rules
}

// requiresSpec is the rule for an API whose instances need a spec, although an empty one is valid.
var requiresSpec = fieldRule{Rule: "true", Reason: new(apiextensionsv1.FieldValueRequired)}

// ensureSpec keeps an instance without a spec from escaping the rules on it. It gets the defaults if these are valid, and is rejected
// otherwise.
func ensureSpec(defined *apiextensionsv1.CustomResourceDefinitionVersion) {
	root := defined.Schema.OpenAPIV3Schema
	spec := root.Properties["spec"]
	spec.Default = &apiextensionsv1.JSON{Raw: []byte("{}")}
	completeObjectDefault(&spec)
	root.Properties["spec"] = spec
	if structural := structuralSpec(defined); structural != nil && !slices.ContainsFunc(spec.XValidations, isRequiresSpec) {
		if errs, err := defaulting.ValidateDefaults(context.Background(), field.NewPath("spec"), structural, false, false); err == nil && len(errs) == 0 {
			return
		}
	}
	spec.Default = nil
	if root.Properties["spec"] = spec; !slices.Contains(root.Required, "spec") {
		root.Required = append(root.Required, "spec")
	}
}

func isRequiresSpec(rule fieldRule) bool {
	return rule.Rule == requiresSpec.Rule && ptr.Equal(rule.Reason, requiresSpec.Reason)
}

// validationAt returns the entry of validations that a field of the definition is made from; nil if there is none.
func (s *simpleSchema) validationAt(at place) *field.Path {
	var index int
	if slices.Equal(at.steps, []string{"spec"}) && scanned(at.rest, ".x-kubernetes-validations[%d]", &index) && index < len(s.rules) {
		return validationsPath().Index(index)
	}
	return nil
}
