package crdschema

import (
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/runtime"
)

// Samples returns values of a schema, made to find out what a conversion loses: objects with all fields, with the required ones only, and
// with each of the others left out. Rules may forbid some of them.
func Samples(schema *structuralschema.Structural) []any {
	if len(schema.Properties) == 0 {
		return leafExamples(schema)
	}
	full, other, least := map[string]any{}, map[string]any{}, map[string]any{}
	var required []string
	if schema.ValueValidation != nil {
		required = schema.ValueValidation.Required
	}
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		property := schema.Properties[name]
		values := Samples(&property)
		if len(values) == 0 {
			continue
		}
		full[name], other[name] = values[0], values[min(1, len(values)-1)]
		if slices.Contains(required, name) {
			least[name] = values[0]
		}
	}
	all := []any{full, other, least}
	for _, name := range slices.Sorted(maps.Keys(full)) {
		if _, isRequired := least[name]; !isRequired {
			without := maps.Clone(full)
			delete(without, name)
			all = append(all, without)
		}
	}
	return all
}

// LeastSample returns a value with only the required fields, at any depth. Rules may forbid it.
func LeastSample(schema *structuralschema.Structural) any {
	switch {
	case schema.Default.Object != nil && schema.Type != "object":
		return runtime.DeepCopyJSONValue(schema.Default.Object)
	case schema.XIntOrString:
		return int64(1)
	case schema.Items != nil:
		return []any{LeastSample(schema.Items)}
	case schema.Type != "object":
		if values := leafExamples(schema); len(values) > 0 {
			return values[0]
		}
	}
	object := map[string]any{}
	if schema.ValueValidation != nil {
		for _, name := range schema.ValueValidation.Required {
			object[name] = LeastSample(new(schema.Properties[name]))
		}
	}
	return object
}

// leafExamples are two values of a field without fields, if its schema allows two.
func leafExamples(schema *structuralschema.Structural) []any {
	validation := schema.ValueValidation
	if validation == nil {
		validation = &structuralschema.ValueValidation{}
	}
	if len(validation.Enum) > 0 {
		var out []any
		for _, value := range validation.Enum {
			out = append(out, runtime.DeepCopyJSONValue(value.Object))
		}
		return out
	}
	switch schema.Type {
	case "boolean":
		return []any{true, false}
	case "integer":
		return numberExamples(validation, func(n float64) any { return int64(n) })
	case "number":
		return numberExamples(validation, func(n float64) any { return n + 0.5 })
	case "string":
		return textExamples(validation)
	case "array":
		return []any{elementExamples(schema.Items)}
	case "object":
		if schema.AdditionalProperties == nil || schema.AdditionalProperties.Structural == nil {
			return []any{map[string]any{}}
		}
		out := map[string]any{}
		for i, value := range elementExamples(schema.AdditionalProperties.Structural) {
			out[exampleTexts[i%len(exampleTexts)]] = value
		}
		return []any{out}
	}
	return nil
}

func elementExamples(schema *structuralschema.Structural) []any {
	if schema == nil {
		return []any{}
	}
	values := Samples(schema)
	return values[:min(2, len(values))]
}

func numberExamples(validation *structuralschema.ValueValidation, number func(float64) any) []any {
	least, most := 7.0, 42.0
	if validation.Minimum != nil {
		least = max(least, *validation.Minimum+1)
		most = max(most, least)
	}
	if validation.Maximum != nil {
		most = min(most, *validation.Maximum-1)
		least = min(least, most)
	}
	return []any{number(least), number(most)}
}

// exampleTexts are names and numbers, since text often is one of them.
var exampleTexts = []string{"red", "blue", "7"}

func textExamples(validation *structuralschema.ValueValidation) []any {
	texts := exampleTexts
	if validation.Pattern != "" {
		texts = append(slices.Clone(texts), matching(validation.Pattern))
	}
	pattern, err := regexp.Compile(validation.Pattern)
	var out []any
	for _, text := range texts {
		if validation.MinLength != nil && len(text) < int(*validation.MinLength) {
			text += strings.Repeat("x", int(*validation.MinLength)-len(text))
		}
		if err == nil && pattern.MatchString(text) && (validation.MaxLength == nil || len(text) <= int(*validation.MaxLength)) {
			out = append(out, text)
		}
	}
	return out
}

// matching is a text that matches a regular expression, or one that nearly does.
func matching(pattern string) string {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return ""
	}
	var out strings.Builder
	writeMatching(&out, parsed)
	return out.String()
}

func writeMatching(out *strings.Builder, pattern *syntax.Regexp) {
	switch pattern.Op {
	case syntax.OpLiteral:
		out.WriteString(string(pattern.Rune))
	case syntax.OpCharClass:
		out.WriteRune(readable(pattern.Rune))
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		out.WriteByte('a')
	case syntax.OpCapture, syntax.OpPlus, syntax.OpAlternate:
		writeMatching(out, pattern.Sub[0])
	case syntax.OpRepeat:
		for range pattern.Min {
			writeMatching(out, pattern.Sub[0])
		}
	case syntax.OpConcat:
		for _, sub := range pattern.Sub {
			writeMatching(out, sub)
		}
	}
}

// readable is a letter or digit of a character class, if it has one. The class is a list of ranges.
func readable(ranges []rune) rune {
	for _, wanted := range "aA1" {
		for i := 0; i+1 < len(ranges); i += 2 {
			if ranges[i] <= wanted && wanted <= ranges[i+1] {
				return wanted
			}
		}
	}
	return ranges[0]
}
