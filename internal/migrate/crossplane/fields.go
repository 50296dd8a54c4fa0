package crossplane

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

type (
	openAPI   = apiextensionsv1.JSONSchemaProps
	listItems = apiextensionsv1.JSONSchemaPropsOrArray
)

// tree is a part of a blueprint's schema: a text, or fields.
type tree struct {
	text   string
	fields map[string]tree
}

// MarshalJSON implements json.Marshaler.
func (t tree) MarshalJSON() ([]byte, error) {
	if t.fields != nil {
		return json.Marshal(t.fields)
	}
	return json.Marshal(t.text)
}

// simpleSchema converts OpenAPI to kro's SimpleSchema.
type simpleSchema struct {
	// types has the objects that have markers, and the elements of lists and maps that are more than a plain type.
	types map[string]tree
}

// fields converts the properties of an object.
func (s *simpleSchema) fields(object *openAPI) map[string]tree {
	out := map[string]tree{}
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		property := object.Properties[name]
		out[name] = s.field(name, &property, slices.Contains(object.Required, name))
	}
	return out
}

func (s *simpleSchema) field(name string, schema *openAPI, required bool) tree {
	converted, markers := s.typeOf(name, schema), markersOf(schema, required)
	if len(markers) == 0 {
		return converted
	}
	return markers.on(s.named(name, converted))
}

func (s *simpleSchema) typeOf(name string, schema *openAPI) tree {
	switch {
	case schema.XIntOrString:
		return tree{text: "string"}
	case schema.Type == "number":
		return tree{text: "float"}
	case schema.Type == "string", schema.Type == "integer", schema.Type == "boolean":
		return tree{text: schema.Type}
	case schema.Type == "array":
		return tree{text: "[]" + s.element(name+"Item", itemsOf(schema))}
	case len(schema.Properties) > 0:
		return tree{fields: s.fields(schema)}
	case schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil:
		return tree{text: "map[string]" + s.element(name+"Value", schema.AdditionalProperties.Schema)}
	default:
		return tree{text: "object"}
	}
}

func itemsOf(list *openAPI) *openAPI {
	if list.Items == nil || list.Items.Schema == nil {
		return &openAPI{}
	}
	return list.Items.Schema
}

func keepsUnknown(schema *openAPI) bool {
	return schema.XPreserveUnknownFields != nil && *schema.XPreserveUnknownFields
}

// hasFields says whether an object has properties, and no others.
func hasFields(schema *openAPI) bool {
	return len(schema.Properties) > 0 && !keepsUnknown(schema) && (schema.AdditionalProperties == nil || !schema.AdditionalProperties.Allows)
}

// element is the type of the elements of a list or map.
func (s *simpleSchema) element(name string, schema *openAPI) string {
	converted := s.field(name, schema, false)
	if strings.Contains(converted.text, "|") {
		return s.declare(name, converted)
	}
	return s.named(name, converted)
}

// named is a type as text. Objects with fields need a name for that.
func (s *simpleSchema) named(name string, of tree) string {
	if of.fields == nil {
		return of.text
	}
	return s.declare(name, of)
}

func (s *simpleSchema) declare(name string, of tree) string {
	name = unique(upperFirst(identifier(name, "type")), func(name string) bool {
		known, taken := s.types[name]
		return taken && !reflect.DeepEqual(known, of)
	})
	s.types[name] = of
	return name
}

// markerList has markers in the order in which they were added.
type markerList []string

func (m *markerList) text(name, value string) {
	if value != "" {
		*m = append(*m, name+`="`+strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value)+`"`)
	}
}

func (m *markerList) plain(name, value string) { *m = append(*m, name+"="+value) }

func (m *markerList) count(name string, value *int64) {
	if value != nil {
		m.plain(name, strconv.FormatInt(*value, 10))
	}
}

func (m *markerList) number(name string, value *float64) {
	if value != nil {
		m.plain(name, strconv.FormatFloat(*value, 'f', -1, 64))
	}
}

func (m *markerList) flag(name string, on bool) {
	if on {
		m.plain(name, "true")
	}
}

func addJSON[T *openAPI | []openAPI | []apiextensionsv1.JSON](m *markerList, name string, value T) {
	raw, _ := json.Marshal(value) // it was read from JSON
	if text := compact(raw); text != "null" && text != "[]" {
		m.plain(name, text)
	}
}

// on is a field of a type with these markers.
func (m *markerList) on(typeName string) tree {
	return tree{text: typeName + " | " + strings.Join(*m, " ")}
}

func markersOf(schema *openAPI, required bool) markerList {
	var m markerList
	m.flag("required", required)
	m.addDefault(schema)
	m.addEnum(schema)
	m.number("minimum", schema.Minimum)
	m.flag("exclusiveMinimum", schema.ExclusiveMinimum)
	m.number("maximum", schema.Maximum)
	m.flag("exclusiveMaximum", schema.ExclusiveMaximum)
	m.number("multipleOf", schema.MultipleOf)
	m.addOfType(schema)
	m.text("format", schema.Format)
	m.flag("nullable", schema.Nullable)
	addJSON(&m, "oneOf", schema.OneOf)
	addJSON(&m, "anyOf", schema.AnyOf)
	addJSON(&m, "allOf", schema.AllOf)
	addJSON(&m, "not", schema.Not)
	for _, rule := range schema.XValidations {
		m.addRule(rule, required || schema.Default != nil)
	}
	m.text("description", strings.TrimSpace(schema.Description))
	return m
}

// addOfType leaves out the keywords of other types. An API server ignores them, but the compiler rejects them.
func (m *markerList) addOfType(schema *openAPI) {
	switch {
	case schema.Type == "string", schema.XIntOrString:
		m.flag("intOrString", schema.XIntOrString)
		m.count("minLength", schema.MinLength)
		m.count("maxLength", schema.MaxLength)
		m.text("pattern", schema.Pattern)
	case schema.Type == "array":
		m.count("minItems", schema.MinItems)
		m.count("maxItems", schema.MaxItems)
		if schema.XListType != nil {
			m.plain("listType", *schema.XListType)
		}
		for _, key := range schema.XListMapKeys {
			m.plain("listMapKey", key)
		}
	case schema.Type == "object", schema.Type == "":
		m.count("minProperties", schema.MinProperties)
		m.count("maxProperties", schema.MaxProperties)
		if schema.XMapType != nil {
			m.plain("mapType", *schema.XMapType)
		}
		m.flag("preserveUnknownFields", len(schema.Properties) > 0 && !hasFields(schema))
		m.flag("embeddedResource", schema.XEmbeddedResource)
		m.flag("anyType", schema.Type == "" && len(schema.Properties) == 0 && schema.AdditionalProperties == nil)
	}
}

var quotedInteger = regexp.MustCompile(`^"[+-]?\d+"$`)

func (m *markerList) addDefault(schema *openAPI) {
	switch {
	case schema.Default == nil:
		if (schema.Type == "object" || schema.Type == "") && getsDefault(schema) {
			m.plain("default", "null")
		}
	case schema.XIntOrString && quotedInteger.Match(schema.Default.Raw): // the escape keeps it a string
		digits := strings.Trim(string(schema.Default.Raw), `"`)
		m.plain("default", fmt.Sprintf(`"\u%04x%s"`, digits[0], digits[1:]))
	case schema.Type == "" && !schema.XIntOrString:
		m.text("default", compact(schema.Default.Raw))
	case schema.XIntOrString && schema.Default.Raw[0] != '"':
		m.text("default", compact(schema.Default.Raw))
	default:
		m.plain("default", compact(schema.Default.Raw))
	}
}

// getsDefault says whether SimpleSchema creates the object when it is left out, because of the defaults of its fields. OpenAPI
// doesn't, and templates ask whether it is there.
func getsDefault(schema *openAPI) bool {
	if slices.ContainsFunc(schema.Required, func(name string) bool { _, declared := schema.Properties[name]; return declared }) {
		return false
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(schema.Properties)), func(field openAPI) bool {
		return field.Default != nil || getsDefault(&field)
	})
}

// compact is JSON without the escapes for HTML that Go has added.
func compact(raw []byte) string {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if decoder.Decode(&value) != nil || encoder.Encode(value) != nil {
		return string(raw)
	}
	return escapeControls(strings.TrimSpace(out.String()))
}

// addEnum uses kro's marker if that can hold the values.
func (m *markerList) addEnum(schema *openAPI) {
	var values []string
	for _, element := range schema.Enum {
		value := string(element.Raw)
		fits := schema.Type == "integer" || schema.Type == "string" && json.Unmarshal(element.Raw, &value) == nil
		if !fits || value == "" || value != strings.TrimSpace(value) || strings.Contains(value, ",") {
			addJSON(m, "enumValues", schema.Enum)
			return
		}
		values = append(values, value)
	}
	m.text("enum", strings.Join(values, ","))
}

func (m *markerList) addRule(rule apiextensionsv1.ValidationRule, alwaysSet bool) {
	text := strings.TrimSpace(rule.Rule)
	if text == "self == oldSelf" && !alwaysSet {
		text = "oldSelf == self" // the compiler takes the other for the marker immutable, which also forbids setting the field later
	}
	m.text("validation", text)
	m.text("message", strings.TrimSpace(rule.Message))
	m.text("messageExpression", strings.TrimSpace(rule.MessageExpression))
	if rule.Reason != nil {
		m.text("reason", string(*rule.Reason))
	}
	m.text("fieldPath", rule.FieldPath)
	m.flag("optionalOldSelf", rule.OptionalOldSelf != nil && *rule.OptionalOldSelf)
}
