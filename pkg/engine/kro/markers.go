package kro

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/simpleschema"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// markerNames lists kro's markers, for messages about unknown ones.
const markerNames = "required, default, description, minimum, maximum, minLength, maxLength, pattern, enum, minItems, maxItems, " +
	"uniqueItems, listType, listMapKey, validation, immutable"

// syntaxProblem describes why markers can't be parsed.
func syntaxProblem(err error) string {
	if _, name, unknown := strings.Cut(err.Error(), simpleschema.ErrUnknownMarker.Error()+": "); unknown {
		return fmt.Sprintf("unknown marker %q, expected one of %s, %s", name, markerNames, ownMarkerNames())
	}
	return "expected markers of the form name=value: " + err.Error()
}

// markerProblems returns the errors of each marker; if there are none, those of all markers together.
func (s *simpleSchema) markerProblems(text, typeText string, markers []*simpleschema.Marker) []string {
	schema, together := s.schemaOf(text)
	if together == nil {
		return contradictoryMarkers(schema)
	}
	var out []string
	for _, marker := range markers {
		if marker.MarkerType == simpleschema.MarkerTypeListMapKey || ownMarkers[marker.Key] != nil {
			continue // it may mean something beside others only
		}
		if _, err := s.schemaOf(typeText + "|" + marker.Key + "=" + markerQuoted(marker.Value)); err != nil {
			out = append(out, markerProblem(marker, typeText, err))
		}
	}
	if len(out) == 0 {
		out = append(out, together.Error())
	}
	return out
}

// markerQuoted returns a value in quotes, as SimpleSchema expects it.
func markerQuoted(value string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
}

// parsedAs maps functions of strconv, which kro parses markers with, to what they expect.
var parsedAs = map[string]string{"ParseFloat": "a number", "ParseInt": "an integer", "ParseBool": "true or false"}

func markerProblem(marker *simpleschema.Marker, typeText string, err error) string {
	var number *strconv.NumError
	switch {
	case marker.MarkerType == simpleschema.MarkerTypeDefault:
		return fmt.Sprintf("%s: expected %s, found %q", marker.Key, strings.TrimSpace(typeText), marker.Value)
	case errors.As(err, &number) && parsedAs[number.Func] != "":
		return fmt.Sprintf("%s: expected %s, found %q", marker.Key, parsedAs[number.Func], number.Num)
	case marker.MarkerType == simpleschema.MarkerTypeValidation:
		return marker.Key + ": expected a rule in CEL, such as \"self > 1\""
	default:
		return marker.Key + ": " + err.Error()
	}
}

// contradictoryMarkers returns errors for markers that no value can satisfy.
func contradictoryMarkers(schema *apiextensionsv1.JSONSchemaProps) []string {
	var out []string
	for name, bound := range map[string]*float64{"minimum": schema.Minimum, "maximum": schema.Maximum} {
		if bound != nil && (math.IsNaN(*bound) || math.IsInf(*bound, 0)) {
			out = append(out, fmt.Sprintf("%s: expected a finite number, found %v", name, *bound))
		}
	}
	if schema.Minimum != nil && schema.Maximum != nil && *schema.Minimum > *schema.Maximum {
		out = append(out, fmt.Sprintf("no value can satisfy it: minimum %v is above maximum %v", *schema.Minimum, *schema.Maximum))
	}
	if schema.MinLength != nil && schema.MaxLength != nil && *schema.MinLength > *schema.MaxLength {
		out = append(out, fmt.Sprintf("no value can satisfy it: minLength %d is above maxLength %d", *schema.MinLength, *schema.MaxLength))
	}
	if schema.MinProperties != nil && schema.MaxProperties != nil && *schema.MinProperties > *schema.MaxProperties {
		out = append(out, fmt.Sprintf("no value can satisfy it: minProperties %d is above maxProperties %d", *schema.MinProperties, *schema.MaxProperties))
	}
	if schema.MultipleOf != nil && *schema.MultipleOf <= 0 {
		out = append(out, fmt.Sprintf("multipleOf: expected a number above 0, found %v", *schema.MultipleOf))
	}
	if schema.MinItems != nil && schema.MaxItems != nil && *schema.MinItems > *schema.MaxItems {
		out = append(out, fmt.Sprintf("no value can satisfy it: minItems %d is above maxItems %d", *schema.MinItems, *schema.MaxItems))
	}
	return out
}

// ruleProblems returns errors for validation rules that may run for very long on a short value.
func (c *compilation) ruleProblems(markers []*simpleschema.Marker) []string {
	var out []string
	for _, marker := range markers {
		if marker.MarkerType != simpleschema.MarkerTypeValidation && marker.MarkerType != markerMessageExpression {
			continue
		}
		var rule engine.Rule
		err := c.limits.Check(budget.ExpressionBytes, len(marker.Value))
		if err == nil {
			rule, err = engine.ReadRule(marker.Value)
		}
		if err != nil {
			out = append(out, err.Error())
		}
		if rule.DynamicPattern != "" {
			out = append(out, fmt.Sprintf("the regular expression of %s must be a fixed text, so that krop can limit how long it takes", rule.DynamicPattern))
		}
		if rule.Quantities && rule.MakesText != "" {
			out = append(out, fmt.Sprintf("a rule that reads quantities can't contain %q, because quantities with large exponents take very long to evaluate", rule.MakesText))
		}
	}
	return out
}
