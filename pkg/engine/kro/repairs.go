package kro

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	apiservercel "k8s.io/apiserver/pkg/cel"
)

// repaired returns a copy of a definition by kro with these defects corrected: defaults and enums that aren't JSON,
// optional immutable fields that can be set and unset, rules whose message doesn't name them, object defaults without the
// defaults of fields, and maps whose values validation rejects.
func repaired(from *apiextensionsv1.CustomResourceDefinition) *apiextensionsv1.CustomResourceDefinition {
	crd := from.DeepCopy()
	eachSchema(crd.Spec.Versions[0].Schema.OpenAPIV3Schema, func(schema *apiextensionsv1.JSONSchemaProps) {
		quoteLiterals(schema)
		completeObjectDefault(schema)
		fixOptionalImmutables(schema)
		showRules(schema)
		allowMapValues(schema)
	})
	return crd
}

// eachSchema visits all schemas that SimpleSchema can generate, inner ones first.
func eachSchema(schema *apiextensionsv1.JSONSchemaProps, visit func(*apiextensionsv1.JSONSchemaProps)) {
	for name, property := range schema.Properties {
		eachSchema(&property, visit)
		schema.Properties[name] = property
	}
	if schema.Items != nil && schema.Items.Schema != nil {
		eachSchema(schema.Items.Schema, visit)
	}
	if schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil {
		eachSchema(schema.AdditionalProperties.Schema, visit)
	}
	visit(schema)
}

// quoteLiterals converts defaults and enums to JSON. kro writes strings without escaping, and True for a boolean.
func quoteLiterals(schema *apiextensionsv1.JSONSchemaProps) {
	if schema.Default != nil {
		schema.Default = &apiextensionsv1.JSON{Raw: asJSON(schema.Default.Raw)}
		if string(schema.Default.Raw) == "null" {
			schema.Default = nil // as it is for who reads it from an API server
		}
	}
	for i := range schema.Enum {
		if len(schema.Enum[i].Raw) > 0 { // or it is null
			schema.Enum[i].Raw = asJSON(schema.Enum[i].Raw)
		}
	}
}

func asJSON(raw []byte) []byte {
	if json.Valid(raw) {
		return raw
	}
	text := string(raw)
	if boolean, err := strconv.ParseBool(text); err == nil {
		return strconv.AppendBool(nil, boolean)
	}
	if unquoted, err := strconv.Unquote(text); err == nil {
		text = unquoted
	} else {
		text = strings.TrimSuffix(strings.TrimPrefix(text, `"`), `"`)
	}
	// A string is always JSON.
	quoted, _ := json.Marshal(text)
	return quoted
}

// completeObjectDefault adds the defaults of an object's fields to the object's default, if the object has rules. API servers
// evaluate these rules on the default as written. kro writes {}, on which self.min <= self.max fails.
func completeObjectDefault(schema *apiextensionsv1.JSONSchemaProps) {
	if schema.Default == nil || len(schema.XValidations) == 0 || len(schema.Properties) == 0 {
		return
	}
	internal := &apiextensions.JSONSchemaProps{}
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(schema, internal, nil); err != nil {
		return // validation says what is wrong
	}
	structural, err := structuralschema.NewStructural(internal)
	if err != nil {
		return
	}
	value := structural.Default.Object
	defaulting.Default(value, structural)
	if raw, err := json.Marshal(value); err == nil {
		schema.Default.Raw = raw
	}
}

// immutableRule is the rule that kro generates for immutable fields. Kubernetes evaluates it only if the field exists before
// and after an update.
const immutableRule = "self == oldSelf"

// fixOptionalImmutables adds rules to an object which forbid that optional immutable fields are set or unset.
func fixOptionalImmutables(schema *apiextensionsv1.JSONSchemaProps) {
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		property := schema.Properties[name]
		escaped, ok := apiservercel.Escape(name)
		if !ok || slices.Contains(schema.Required, name) || !isImmutable(property) {
			continue
		}
		schema.XValidations = append(schema.XValidations, apiextensionsv1.ValidationRule{
			Rule:    fmt.Sprintf("has(self.%s) == has(oldSelf.%s)", escaped, escaped),
			Message: name + " is immutable",
		})
	}
}

func isImmutable(schema apiextensionsv1.JSONSchemaProps) bool {
	return slices.ContainsFunc(schema.XValidations, func(rule apiextensionsv1.ValidationRule) bool { return rule.Rule == immutableRule })
}

// kroRuleMessage is the message that kro gives to all rules of authors.
const kroRuleMessage = "validation failed"

// showRules removes kro's message from rules. Kubernetes then shows the rule itself.
func showRules(schema *apiextensionsv1.JSONSchemaProps) {
	for i := range schema.XValidations {
		if schema.XValidations[i].Message == kroRuleMessage {
			schema.XValidations[i].Message = ""
		}
	}
}

func allowMapValues(schema *apiextensionsv1.JSONSchemaProps) {
	if schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil {
		schema.AdditionalProperties.Allows = true
	}
}
