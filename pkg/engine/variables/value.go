package variables

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// value is a JSON value. Values share parts, so none is changed once it is made.
type value struct{ tree any }

// decode returns nil for null, and for what isn't JSON.
func decode(raw []byte) *value {
	var v value
	if utiljson.Unmarshal(raw, &v.tree) != nil || v.tree == nil {
		return nil
	}
	return &v
}

func (v value) encode() []byte {
	raw, _ := json.Marshal(v.tree) // it was read from JSON
	return raw
}

func (v value) depth() (levels int) {
	switch tree := v.tree.(type) {
	case map[string]any:
		for _, below := range tree {
			levels = max(levels, value{below}.depth())
		}
	case []any:
		for _, below := range tree {
			levels = max(levels, value{below}.depth())
		}
	}
	return levels + 1
}

// source is the value as an expression in CEL.
func (v value) source() string {
	var parts []string
	switch tree := v.tree.(type) {
	case string:
		return sourceOfText(tree)
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(tree)) {
			parts = append(parts, strconv.Quote(key)+": "+value{tree[key]}.source())
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case []any:
		for _, element := range tree {
			parts = append(parts, value{element}.source())
		}
		return "[" + strings.Join(parts, ", ") + "]"
	default:
		return string(v.encode())
	}
}

func sourceOfText(text string) string {
	parts := split(text)
	if isStandalone(parts) {
		return parts[1]
	}
	var terms []string
	for i, part := range parts {
		switch {
		case i%2 == 1:
			terms = append(terms, operand(part))
		case part != "" || len(parts) == 1:
			terms = append(terms, strconv.Quote(part))
		}
	}
	return strings.Join(terms, " + ")
}
