package crossplane

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// legacySchema converts OpenAPI to kro's SimpleSchema.
type legacySchema struct {
	// types has the objects that have markers, and the elements of lists and maps that are more than a plain type.
	types map[string]tree
	// lose reports a keyword that is not carried over.
	lose func(at, message string)
}

// fields converts the properties of an object.
func (s *legacySchema) fields(at string, object *openAPI) map[string]tree {
	out := map[string]tree{}
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		property := object.Properties[name]
		out[name] = s.field(at+".properties."+name, name, &property, slices.Contains(object.Required, name))
	}
	return out
}

func (s *legacySchema) field(at, name string, schema *openAPI, required bool) tree {
	converted, markers := s.typeOf(at, name, schema), s.markers(at, schema, required)
	if len(markers) == 0 {
		return converted
	}
	return tree{text: s.named(name, converted) + " | " + strings.Join(markers, " ")}
}

func (s *legacySchema) typeOf(at, name string, schema *openAPI) tree {
	switch {
	case schema.XIntOrString:
		s.lose(at+".x-kubernetes-int-or-string", "this field only takes strings: a blueprint has no type for both")
		return tree{text: "string"}
	case schema.Type == "number":
		return tree{text: "float"}
	case schema.Type == "string", schema.Type == "integer", schema.Type == "boolean":
		return tree{text: schema.Type}
	case schema.Type == "array" && schema.Items != nil && schema.Items.Schema != nil:
		return tree{text: "[]" + s.element(at+".items", name+"Item", schema.Items.Schema)}
	case schema.Type != "object":
		s.lose(at, "this field only takes objects: a blueprint has no type for any value")
	case schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil:
		return tree{text: "map[string]" + s.element(at+".additionalProperties", name+"Value", schema.AdditionalProperties.Schema)}
	case hasOnlyFields(schema):
		return tree{fields: s.fields(at, schema)}
	case len(schema.Properties) > 0:
		s.lose(at+".properties", "these fields are neither checked nor defaulted: an object has either fields or any content")
	}
	return tree{text: "object"}
}

// hasOnlyFields says whether an object has properties, and no others.
func hasOnlyFields(schema *openAPI) bool {
	return len(schema.Properties) > 0 && (schema.XPreserveUnknownFields == nil || !*schema.XPreserveUnknownFields)
}

// element is the type of the elements of a list or map.
func (s *legacySchema) element(at, name string, schema *openAPI) string {
	converted := s.field(at, name, schema, false)
	if strings.Contains(converted.text, "|") {
		return s.declare(name, converted)
	}
	return s.named(name, converted)
}

// named is a type as text. Objects with fields need a name for that.
func (s *legacySchema) named(name string, of tree) string {
	if of.fields == nil {
		return of.text
	}
	return s.declare(name, of)
}

func (s *legacySchema) declare(name string, of tree) string {
	name = unique(upperFirst(identifier(name, "type")), sets.KeySet(s.types).Has)
	s.types[name] = of
	return name
}

// bound is a minimum or maximum. An exclusive one needs a rule.
func (m *markerList) bound(name, operator string, value *float64, exclusive bool) {
	if value == nil {
		return
	}
	if number := strconv.FormatFloat(*value, 'f', -1, 64); exclusive {
		m.text("validation", "self "+operator+" "+number)
	} else {
		m.plain(name, number)
	}
}

func (s *legacySchema) markers(at string, schema *openAPI, required bool) markerList {
	var m markerList
	if required {
		m.plain("required", "true")
	}
	m.addLegacyDefault(schema)
	s.addEnum(&m, at, schema)
	if !schema.XIntOrString {
		m.bound("minimum", ">", schema.Minimum, schema.ExclusiveMinimum)
		m.bound("maximum", "<", schema.Maximum, schema.ExclusiveMaximum)
	}
	m.count("minLength", schema.MinLength)
	m.count("maxLength", schema.MaxLength)
	m.text("pattern", schema.Pattern)
	m.count("minItems", schema.MinItems)
	m.count("maxItems", schema.MaxItems)
	if schema.XListType != nil {
		m.plain("listType", *schema.XListType)
	}
	for _, key := range schema.XListMapKeys {
		m.plain("listMapKey", key)
	}
	s.addRules(&m, at, schema, required)
	m.text("description", strings.TrimSpace(schema.Description))
	s.loseKeywords(at, schema)
	return m
}

func (m *markerList) addLegacyDefault(schema *openAPI) {
	switch {
	case schema.Default == nil:
		if getsLegacyDefault(schema) {
			m.plain("default", "null")
		}
	case schema.Type != "string" && !schema.XIntOrString:
		m.plain("default", compact(schema.Default.Raw))
	case string(schema.Default.Raw) == `""`:
		m.plain("default", `""`)
	default: // the compiler puts the marker's value between quotes, and reads that as JSON
		m.text("default", strings.TrimSuffix(strings.TrimPrefix(compact(schema.Default.Raw), `"`), `"`))
	}
}

// getsLegacyDefault says whether SimpleSchema creates the object when it is left out, because of the defaults of its fields. OpenAPI
// doesn't, and templates ask whether it is there.
func getsLegacyDefault(schema *openAPI) bool {
	if !hasOnlyFields(schema) || len(schema.Required) > 0 {
		return false
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(schema.Properties)), func(field openAPI) bool {
		return field.Default != nil || getsLegacyDefault(&field)
	})
}

// addEnum writes a rule for values that the marker enum can't hold.
func (s *legacySchema) addEnum(m *markerList, at string, schema *openAPI) {
	var values, literals []string
	fits := schema.Type == "string" || schema.Type == "integer"
	for _, element := range schema.Enum {
		literal := compact(element.Raw)
		value := literal
		if schema.Type == "string" && json.Unmarshal(element.Raw, &value) != nil || len(element.Raw) == 0 {
			continue // null
		}
		if schema.Type == "number" && !strings.ContainsAny(literal, ".eE") {
			literal += ".0"
		}
		fits = fits && value != "" && value == strings.TrimSpace(value) && !strings.Contains(value, ",")
		values, literals = append(values, value), append(literals, literal)
	}
	switch {
	case len(values) == 0:
	case fits:
		m.text("enum", strings.Join(values, ","))
	case slices.Contains([]string{"string", "number", "boolean"}, schema.Type):
		m.text("validation", "self in ["+strings.Join(literals, ", ")+"]")
	default:
		s.lose(at+".enum", notChecked("enum"))
	}
}

func (s *legacySchema) addRules(m *markerList, at string, schema *openAPI, required bool) {
	for i, rule := range schema.XValidations {
		at := fmt.Sprintf("%s.x-kubernetes-validations[%d]", at, i)
		switch {
		case rule.OptionalOldSelf != nil && *rule.OptionalOldSelf:
			s.lose(at, "this rule is not checked: a blueprint's rules have no optionalOldSelf")
		case len(schema.Properties) > 0 && !hasOnlyFields(schema):
			s.lose(at, "this rule is not checked: the object has no fields to read")
		case rule.Rule == "self == oldSelf":
			if m.plain("immutable", "true"); !required && schema.Default == nil {
				s.lose(at, "this field can no longer be set or removed after the instance is created")
			}
		default:
			if m.text("validation", strings.TrimSpace(rule.Rule)); rule.Message+rule.MessageExpression != "" {
				s.lose(at, "the message is lost: consumers see the rule itself")
			}
		}
	}
}

// enforcesFormat says whether a format allows fewer values than its type.
func enforcesFormat(format string) bool {
	return !slices.Contains([]string{"", "int64", "double", "float", "password"}, format)
}

func (s *legacySchema) loseKeywords(at string, schema *openAPI) {
	for _, keyword := range []struct {
		name string
		used bool
	}{
		{"allOf", len(schema.AllOf) > 0 && !schema.XIntOrString},
		{"anyOf", len(schema.AnyOf) > 0 && !schema.XIntOrString},
		{"oneOf", len(schema.OneOf) > 0},
		{"not", schema.Not != nil},
		{"format", enforcesFormat(schema.Format)},
		{"multipleOf", schema.MultipleOf != nil},
		{"minProperties", schema.MinProperties != nil},
		{"maxProperties", schema.MaxProperties != nil},
		{"x-kubernetes-embedded-resource", schema.XEmbeddedResource},
	} {
		if keyword.used {
			s.lose(at+"."+keyword.name, notChecked(keyword.name))
		}
	}
	if schema.Nullable {
		s.lose(at+".nullable", "null counts as not set")
	}
	if schema.XMapType != nil && *schema.XMapType == "atomic" {
		s.lose(at+".x-kubernetes-map-type", "server-side apply merges this object")
	}
}

func notChecked(keyword string) string {
	return keyword + " is not checked: a blueprint has no marker for it. A validation rule may replace it"
}
