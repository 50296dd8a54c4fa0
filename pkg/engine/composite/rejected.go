package composite

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Rejected is a produced object that its API finds invalid.
type Rejected struct {
	Object, Instance *unstructured.Unstructured
	Causes           []metav1.StatusCause
	// Key is the object's in the answer. Inputs are those of all steps but auto-ready. Without them, any field may come from a sibling.
	Key    string
	Inputs [][]byte
}

// Each rejected value is compared with the whole spec, and consumers choose the size of both.
const (
	maxLacking     = 100
	maxPlaceholder = 1024
)

var (
	// unsetText is what Go's templates and formats print for a missing value.
	unsetText = regexp.MustCompile(`<no value>|<nil>|%!\w\(`)

	// A cause has the rejected value, and what a rule in CEL asks for, only in its text.
	quotedValue       = regexp.MustCompile(`(?:Invalid|Unsupported) value: ("(?:[^"\\]|\\.)*")`)
	requiredParameter = regexp.MustCompile(`(spec\.\S+) is a required parameter`)
	asksForValue      = regexp.MustCompile(`(?i)\b(is|are) required|required parameter|must be (set|specified|provided)`)

	wordOrNumber = regexp.MustCompile(`\pL+|\pN+`)
)

// MayBecomeValid says whether the object only lacks values that could come from siblings. It doesn't know whether there are any.
func (r Rejected) MayBecomeValid() bool {
	fromSiblings := laterFields(r.Inputs, r.Key)
	causes := slices.DeleteFunc(slices.Clone(r.Causes), isSecondary)
	if len(causes) == 0 { // a decoder or a webhook names no field
		return fromSiblings.overlap("") && hasUnsetText(r.Object.Object) && !hasUnsetText(r.Instance.Object["spec"])
	}
	return len(causes) <= maxLacking && !slices.ContainsFunc(causes, func(cause metav1.StatusCause) bool {
		field, lacks := r.lackingField(cause)
		return !lacks || !fromSiblings.overlap(field)
	})
}

// noField is the field of causes that are about the whole object.
const noField = "<nil>"

// isSecondary is true for what follows from other causes: that rules were not checked, or that a mount finds no valid volume.
func isSecondary(cause metav1.StatusCause) bool {
	return cause.Type == metav1.CauseTypeFieldValueNotFound || (cause.Field == "" || cause.Field == noField) && !asksForValue.MatchString(cause.Message)
}

// lackingField says whether a cause is about a missing value or a placeholder. The field is empty if it could be any.
func (r Rejected) lackingField(cause metav1.StatusCause) (field string, lacks bool) {
	isNested := strings.HasPrefix(cause.Field, "resources[") // it is about a child of the object
	if !isNested && cause.Field != noField {
		field = cause.Field
	}
	if cause.Type == metav1.CauseTypeFieldValueRequired {
		return field, true
	}
	if named := requiredParameter.FindStringSubmatch(cause.Message); named != nil && !isNested {
		return named[1], true
	}
	value := valueAt(r.Object.Object, field)
	if cause.Type == metav1.CauseTypeForbidden && !hasUnsetText(value) {
		return field, false
	}
	switch v := value.(type) {
	case string, int64, float64, bool:
		return field, r.isPlaceholder(cause.Field, v)
	case []any:
		if len(v) == 0 {
			return field, true
		}
	}
	// A rule may quote the name of a type instead, which the object doesn't have as a value.
	if quoted := quotedValue.FindStringSubmatch(cause.Message); quoted != nil {
		text, _ := strconv.Unquote(quoted[1])
		if text == "" || text == "null" || hasUnsetText(text) || hasLeaf("", value, func(_ string, leaf any) bool { return leaf == text }) {
			return field, r.isPlaceholder(cause.Field, text)
		}
	}
	return field, asksForValue.MatchString(cause.Message) || isNested && strings.HasSuffix(cause.Field, "]") && hasUnsetText(value)
}

// isPlaceholder says whether a rejected value is none of the consumer's, and is not made of one either.
func (r Rejected) isPlaceholder(field string, value any) bool {
	inSpec := func(matches func(name string, leaf any) bool) bool {
		return hasLeaf("", r.Instance.Object["spec"], matches)
	}
	switch text, isText := value.(string); {
	case !isText:
		return value == int64(0) && !inSpec(func(_ string, leaf any) bool { return leaf == value })
	case text == "": // many specs have one, as a default
		return !inSpec(func(name string, leaf any) bool { return leaf == "" && strings.HasSuffix(field, "."+name) })
	case hasUnsetText(text):
		return !hasUnsetText(r.Instance.Object["spec"])
	case len(text) > maxPlaceholder:
		return false
	default:
		words := wordsOf(text)
		isPart := func(_ string, leaf any) bool { return leaf != "" && strings.Contains(words, wordsOf(fmt.Sprint(leaf))) }
		return !inSpec(isPart) && !isPart("", r.Instance.GetName())
	}
}

// wordsOf has a space around each word, so that 5 is found in 5Gi, but not in 50Gi.
func wordsOf(text string) string { return wordOrNumber.ReplaceAllString(strings.ToLower(text), " $0 ") }

func hasUnsetText(value any) bool {
	return hasLeaf("", value, func(_ string, leaf any) bool {
		text, _ := leaf.(string)
		return unsetText.MatchString(text)
	})
}

// textsIn returns the strings and numbers of an object.
func textsIn(object *unstructured.Unstructured) (texts []string) {
	hasLeaf("", object.Object, func(_ string, leaf any) bool {
		if _, isBool := leaf.(bool); !isBool {
			texts = append(texts, fmt.Sprint(leaf))
		}
		return false
	})
	return texts
}

// hasLeaf looks at each scalar of a JSON value, with the name of its field.
func hasLeaf(name string, value any, matches func(name string, leaf any) bool) bool {
	switch v := value.(type) {
	case map[string]any:
		for name, inner := range v {
			if hasLeaf(name, inner, matches) {
				return true
			}
		}
		return false
	case []any:
		return slices.ContainsFunc(v, func(inner any) bool { return hasLeaf(name, inner, matches) })
	default:
		return value != nil && matches(name, value)
	}
}

// valueAt is nil if the JSON value has nothing at a path such as spec.ports[0].name.
func valueAt(value any, path string) any {
	for _, name := range segmentsOf(path) {
		list, _ := value.([]any)
		fields, _ := value.(map[string]any)
		value = fields[name]
		if index, err := strconv.Atoi(name); err == nil && index >= 0 && index < len(list) {
			value = list[index]
		}
	}
	return value
}

func segmentsOf(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(`.[]"'`, r) })
}
