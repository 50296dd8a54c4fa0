package compat

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.opendefense.cloud/krop/pkg/message/quote"
)

// keywords are those that can be compared without looking at others, with a function that says how a change breaks something.
// Its result is empty if it doesn't. Values that are absent are nil.
var keywords = []struct {
	name   string
	change func(name string, before, after any) string
}{
	{"minimum", raised}, {"minLength", raised}, {"minItems", raised}, {"minProperties", raised},
	{"maximum", lowered}, {"maxLength", lowered}, {"maxItems", lowered}, {"maxProperties", lowered},
	{"multipleOf", coarser},
	{"enum", fewer},
	{"pattern", replaced},
	{"format", replaced},
	{"nullable", lost("null is no longer allowed")},
	{"uniqueItems", gained("uniqueItems is added")},
	{"x-kubernetes-embedded-resource", gained("it has to be a whole Kubernetes object")},
	{"x-kubernetes-preserve-unknown-fields", lost("fields that the schema doesn't have are no longer kept")},
	{"x-kubernetes-validations", moreRules},
	{"allOf", other}, {"anyOf", other}, {"oneOf", other}, {"not", other},
	// A list that becomes a set or a map must have no duplicates; any other change alters what a server-side apply of several
	// owners comes to.
	{"x-kubernetes-list-type", merged("listType changes from %s to %s", "atomic")},
	{"x-kubernetes-list-map-keys", otherKeys},
	{"x-kubernetes-map-type", merged("mapType changes from %s to %s", "granular")},
}

func raised(name string, before, after any) string {
	return moved(name, before, after, "%s rises from %s to %s", func(was, is float64) bool { return is > was })
}

func lowered(name string, before, after any) string {
	return moved(name, before, after, "%s falls from %s to %s", func(was, is float64) bool { return is < was })
}

func coarser(name string, before, after any) string {
	return moved(name, before, after, "%s changes from %s to %s", func(was, is float64) bool { return math.Mod(was, is) != 0 })
}

// moved says that a bound is new, or has become stricter.
func moved(name string, before, after any, format string, stricter func(was, is float64) bool) string {
	is, bounded := after.(float64)
	was, wasBounded := before.(float64)
	switch {
	case !bounded:
		return ""
	case !wasBounded:
		return fmt.Sprintf("%s %s is added", name, text(after))
	case stricter(was, is):
		return fmt.Sprintf(format, name, text(before), text(after))
	default:
		return ""
	}
}

// text is a value as its author writes it: 1000000, and not 1e+06.
func text(value any) string {
	if number, ok := value.(float64); ok {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	raw, _ := json.Marshal(value) // it was JSON before
	return string(raw)
}

func texts(list any) []string {
	elements, _ := list.([]any)
	out := make([]string, 0, len(elements))
	for _, element := range elements {
		out = append(out, text(element))
	}
	return out
}

func fewer(_ string, before, after any) string {
	is, was := texts(after), texts(before)
	if len(is) == 0 {
		return ""
	}
	if len(was) == 0 {
		return fmt.Sprintf("enum [%s] is added", strings.Join(is, ", "))
	}
	gone := slices.DeleteFunc(was, func(value string) bool { return slices.Contains(is, value) })
	if len(gone) == 0 {
		return ""
	}
	return "enum loses " + strings.Join(gone, ", ")
}

// replaced compares constraints that can't be told to be weaker or stronger than others, except for formats of numbers.
func replaced(name string, before, after any) string {
	switch {
	case after == nil || after == before, before == "int32" && after == "int64", before == "float" && after == "double":
		return ""
	case before == nil:
		return fmt.Sprintf("%s %q is added", name, after)
	default:
		return fmt.Sprintf("%s changes from %q to %q", name, before, after)
	}
}

func lost(message string) func(string, any, any) string {
	return func(_ string, before, after any) string { return gained(message)("", after, before) }
}

func gained(message string) func(string, any, any) string {
	return func(_ string, before, after any) string {
		if before == true || after != true {
			return ""
		}
		return message
	}
}

// moreRules compares validation rules. A rule is known by its text: another message is no other rule, and whether another
// expression asks for less can't be told.
func moreRules(_ string, before, after any) string {
	var added []string
	for _, is := range rules(after) {
		switch {
		case slices.ContainsFunc(rules(before), func(was validation) bool { return was.rule == is.rule }):
		case is.message != "":
			added = append(added, fmt.Sprintf("validation with the message %q is added or changed", quote.Shorten(is.message, ruleLength)))
		default:
			added = append(added, fmt.Sprintf("validation %q is added", is.rule))
		}
	}
	return strings.Join(added, "; ")
}

// ruleLength is enough of a message to find its rule.
const ruleLength = 60

type validation struct{ rule, message string }

func rules(list any) []validation {
	elements, _ := list.([]any)
	var out []validation
	for _, element := range elements {
		if rule, ok := element.(map[string]any); ok {
			message, _ := rule["message"].(string)
			out = append(out, validation{fmt.Sprint(rule["rule"]), message})
		}
	}
	return out
}

func other(name string, before, after any) string {
	if after == nil || reflect.DeepEqual(before, after) {
		return ""
	}
	return name + " changes"
}

func otherKeys(_ string, before, after any) string {
	was, is := names(before), names(after)
	if len(was) == 0 || len(is) == 0 || slices.Equal(was, is) {
		return "" // without keys, the type of the list has changed
	}
	return fmt.Sprintf("listMapKey changes from [%s] to [%s]", strings.Join(was, ", "), strings.Join(is, ", "))
}

// names are the strings of a list, sorted.
func names(list any) []string {
	elements, _ := list.([]any)
	var out []string
	for _, element := range elements {
		out = append(out, fmt.Sprint(element))
	}
	slices.Sort(out)
	return out
}

func merged(format, otherwise string) func(string, any, any) string {
	or := func(value any) any {
		if value == nil {
			return otherwise
		}
		return value
	}
	return func(_ string, before, after any) string {
		if was, is := or(before), or(after); was != is {
			return fmt.Sprintf(format, was, is)
		}
		return ""
	}
}
