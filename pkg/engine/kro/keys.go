package kro

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/parser"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

// maxKeyWarnings keeps the output short: kubectl prints them at every apply.
const maxKeyWarnings = 10

// expressionsInKeys returns a warning for each key with ${…}. As in kro, such a key is plain text.
func (c *compilation) expressionsInKeys() []engine.Warning {
	var warnings []engine.Warning
	check := func(path *field.Path, key string) {
		if len(warnings) == maxKeyWarnings || len(insideBraces(key)) == 0 {
			return
		}
		if found, _, err := parser.ParseSchemalessResource(map[string]any{"v": key}); err == nil && len(found) > 0 {
			warnings = append(warnings, engine.Warning{Field: path.String(), Fault: &engine.Fault{Subjects: []string{"key " + key}}, Message: fmt.Sprintf(
				"the key %q is not evaluated: build the whole map in one expression, such as '${{%s: VALUE}}'",
				key, strings.ReplaceAll(found[0].Expression.Original, "'", "''"))})
		}
	}
	eachKey(statusPath(), c.status, check)
	for _, r := range c.resources {
		eachKey(r.body(), r.object, check)
	}
	return warnings
}

// eachKey visits all keys in a stable order, each with the path of its map.
func eachKey(path *field.Path, tree any, visit func(path *field.Path, key string)) {
	switch v := tree.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			visit(path, key)
			eachKey(child(path, key), v[key], visit)
		}
	case []any:
		for i, element := range v {
			eachKey(path.Index(i), element, visit)
		}
	}
}
