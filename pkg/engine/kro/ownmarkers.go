package kro

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/simpleschema"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/json"

	"go.opendefense.cloud/krop/pkg/engine"
)

type (
	fieldSchema = apiextensionsv1.JSONSchemaProps
	fieldRule   = apiextensionsv1.ValidationRule
	// ownMarker applies its value to a schema that has kro's markers already.
	ownMarker func(schema *fieldSchema, value string) error
)

const (
	markerMessageExpression = "messageExpression"

	expectedFlag    = "true or false"
	expectedCount   = "an integer of 0 or more"
	expectedSchemas = `a list of schemas in JSON, such as [{"required":["a"]},{"required":["b"]}]`
)

// ownMarkers say what a CustomResourceDefinition can say, and kro's markers can't.
var ownMarkers = map[string]ownMarker{
	"message":               ruleMarker(func(r *fieldRule, text string) { r.Message = text }),
	markerMessageExpression: ruleMarker(func(r *fieldRule, text string) { r.MessageExpression = text }),
	"fieldPath":             ruleMarker(func(r *fieldRule, text string) { r.FieldPath = text }),
	"reason":                ruleMarker(func(r *fieldRule, text string) { r.Reason = new(apiextensionsv1.FieldValueErrorReason(text)) }),
	"optionalOldSelf":       setOptionalOldSelf,

	"enumValues":       jsonMarker(`a list in JSON, such as ["","a,b"]`, func(s *fieldSchema, v []apiextensionsv1.JSON) { s.Enum = v }),
	"format":           func(s *fieldSchema, text string) error { s.Format = text; return nil },
	"mapType":          func(s *fieldSchema, text string) error { s.XMapType = &text; return nil },
	"nullable":         jsonMarker(expectedFlag, func(s *fieldSchema, v bool) { s.Nullable = v }),
	"exclusiveMinimum": jsonMarker(expectedFlag, func(s *fieldSchema, v bool) { s.ExclusiveMinimum = v }),
	"exclusiveMaximum": jsonMarker(expectedFlag, func(s *fieldSchema, v bool) { s.ExclusiveMaximum = v }),
	"multipleOf":       jsonMarker("a number", func(s *fieldSchema, v float64) { s.MultipleOf = &v }),
	"minProperties":    jsonMarker(expectedCount, func(s *fieldSchema, v uint32) { s.MinProperties = new(int64(v)) }),
	"maxProperties":    jsonMarker(expectedCount, func(s *fieldSchema, v uint32) { s.MaxProperties = new(int64(v)) }),
	"oneOf":            jsonMarker(expectedSchemas, func(s *fieldSchema, v []fieldSchema) { s.OneOf = v }),
	"anyOf":            jsonMarker(expectedSchemas, func(s *fieldSchema, v []fieldSchema) { s.AnyOf = v }),
	"allOf":            jsonMarker(expectedSchemas, func(s *fieldSchema, v []fieldSchema) { s.AllOf = v }),
	"not":              jsonMarker(`a schema in JSON, such as {"required":["a"]}`, func(s *fieldSchema, v fieldSchema) { s.Not = &v }),

	"preserveUnknownFields": typeMarker("object", func(s *fieldSchema) { s.XPreserveUnknownFields = new(true) }),
	"embeddedResource":      typeMarker("object", func(s *fieldSchema) { s.XEmbeddedResource = true }),
	"anyType":               typeMarker("object", func(s *fieldSchema) { s.Type = "" }),
	"intOrString":           typeMarker("string", allowIntegers),
}

func ownMarkerNames() string { return strings.Join(slices.Sorted(maps.Keys(ownMarkers)), ", ") }

func jsonMarker[T bool | uint32 | float64 | fieldSchema | []fieldSchema | []apiextensionsv1.JSON](expected string, set func(*fieldSchema, T)) ownMarker {
	return func(schema *fieldSchema, text string) error {
		var value T
		if unknown, err := json.UnmarshalStrict([]byte(text), &value); err != nil || len(unknown) > 0 || text == "null" || text == "[]" {
			return fmt.Errorf("expected %s, found %q", expected, text)
		}
		set(schema, value)
		return nil
	}
}

var errNoRule = errors.New("expected it after the marker validation that it belongs to")

// ruleMarker changes the rule before it.
func ruleMarker(set func(*fieldRule, string)) ownMarker {
	return func(schema *fieldSchema, text string) error {
		if len(schema.XValidations) == 0 {
			return errNoRule
		}
		set(&schema.XValidations[len(schema.XValidations)-1], text)
		return nil
	}
}

func setOptionalOldSelf(schema *fieldSchema, text string) error {
	if len(schema.XValidations) == 0 {
		return errNoRule
	}
	return jsonMarker(expectedFlag, func(s *fieldSchema, v bool) { s.XValidations[len(s.XValidations)-1].OptionalOldSelf = &v })(schema, text)
}

// typeMarker is a flag for fields of one type.
func typeMarker(of string, set func(*fieldSchema)) ownMarker {
	return func(schema *fieldSchema, text string) error {
		if schema.Type != of {
			return errors.New("expected it on a field of the type " + of)
		}
		return jsonMarker(expectedFlag, func(s *fieldSchema, on bool) {
			if on {
				set(s)
			}
		})(schema, text)
	}
}

// allowIntegers also makes a default of digits an integer.
func allowIntegers(schema *fieldSchema) {
	schema.Type, schema.XIntOrString = "", true
	if schema.Default == nil {
		return
	}
	if number, err := strconv.ParseInt(strings.Trim(string(schema.Default.Raw), `"`), 10, 64); err == nil {
		schema.Default.Raw = strconv.AppendInt(nil, number, 10)
	}
}

// ownMarkerStates returns the states of the regular expressions in a marker such as oneOf.
func ownMarkerStates(marker *simpleschema.Marker) int {
	var schema fieldSchema
	if apply := ownMarkers[marker.Key]; apply == nil || apply(&schema, marker.Value) != nil {
		return 0
	}
	return patternStatesIn(&schema)
}

func patternStatesIn(schema *fieldSchema) (states int) {
	if schema == nil {
		return 0
	}
	if schema.Pattern != "" {
		states = engine.PatternStates(schema.Pattern)
	}
	for _, below := range slices.Concat(schema.OneOf, schema.AnyOf, schema.AllOf, slices.Collect(maps.Values(schema.Properties))) {
		states = added(states, patternStatesIn(&below))
	}
	if schema.Items != nil {
		states = added(states, patternStatesIn(schema.Items.Schema))
	}
	if schema.AdditionalProperties != nil {
		states = added(states, patternStatesIn(schema.AdditionalProperties.Schema))
	}
	return added(states, patternStatesIn(schema.Not))
}
