package kro

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/engine"
)

// Later versions of kro say some things in their own way that krop says in another. This file translates them, so that krop's language
// does not grow.

// Translate changes the spec of a blueprint of kro in place. It returns a warning for each part that it has left out. What it can't
// translate stays, for the compiler to reject.
func Translate(spec map[string]any) (warnings []engine.Warning) {
	RewriteQuotes(spec)
	schema, _ := spec["schema"].(map[string]any)
	if schema == nil {
		return nil
	}
	translateSelectable(schema)
	for i, version := range objectsIn(schema["previousVersions"]) {
		takeSelectable(version["spec"], nil, "", nil)
		takeSelectable(version["types"], nil, "", nil)
		if version["deprecationWarning"] != nil {
			delete(version, "deprecationWarning")
			warnings = append(warnings, engine.Warning{
				Field: fmt.Sprintf("spec.schema.previousVersions[%d].deprecationWarning", i), Message: "this text is left out: with deprecated, krop's warning names the version to use",
			})
		}
	}
	return slices.Concat(warnings, translateValidation(schema), dropCopiedConditions(schema))
}

// selectableMarker also matches all quoted text, so that it finds no marker in there.
var selectableMarker = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|\s*\bselectable="?(true|false)"?`)

func translateSelectable(schema map[string]any) {
	custom, _ := schema["types"].(map[string]any)
	fields, _ := schema["selectableFields"].([]any)
	for _, path := range takeSelectable(schema["spec"], custom, ".spec", nil) {
		fields = append(fields, map[string]any{"jsonPath": path})
	}
	takeSelectable(custom, nil, "", nil)
	if len(fields) > 0 {
		schema["selectableFields"] = fields
	}
}

// takeSelectable removes the markers from the fields of an object, and returns the paths of those that had one, also by their type. It
// leaves the types as they are. trail are those that lead here.
func takeSelectable(object any, custom map[string]any, at string, trail []string) (paths []string) {
	fields, _ := object.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		path := at + "." + name
		text, isText := fields[name].(string)
		if !isText {
			paths = append(paths, takeSelectable(fields[name], custom, path, trail)...)
			continue
		}
		rest, isSelectable := withoutSelectable(text)
		fields[name] = rest
		if isSelectable {
			paths = append(paths, path)
		}
		of, _, _ := strings.Cut(text, "|")
		of = strings.TrimSpace(of)
		if custom[of] != nil && !slices.Contains(trail, of) && len(trail) < maxTypeDepth {
			asField := runtime.DeepCopyJSON(map[string]any{name: custom[of]})
			paths = append(paths, takeSelectable(asField, custom, at, append(slices.Clip(trail), of))...)
		}
	}
	return slices.Compact(paths)
}

// maxTypeDepth bounds the work for types that each use the next one many times.
const maxTypeDepth = 4

func withoutSelectable(text string) (rest string, isSelectable bool) {
	of, markers, _ := strings.Cut(text, "|")
	others := selectableMarker.ReplaceAllStringFunc(markers, func(match string) string {
		if strings.HasPrefix(match, `"`) {
			return match
		}
		isSelectable = strings.Contains(match, "true")
		return ""
	})
	switch {
	case others == markers:
		return text, false
	case strings.TrimSpace(others) == "":
		return strings.TrimSpace(of), isSelectable
	default:
		return of + "|" + others, isSelectable
	}
}

// translateValidation makes rules of the markers on the whole spec.
func translateValidation(schema map[string]any) (warnings []engine.Warning) {
	text, _, _ := unstructured.NestedString(schema, "validation", "spec")
	markers, err := parseKroMarkers(text)
	if err != nil {
		return nil
	}
	rules, _ := schema["validations"].([]any)
	for _, marker := range markers {
		switch isOn := marker.Value == "true"; {
		case marker.Key == "validation":
			rules = append(rules, map[string]any{"rule": marker.Value})
		case marker.Key == "immutable" && isOn:
			rules = append(rules, map[string]any{"rule": immutableRule, "message": "spec is immutable"})
		case marker.Key == "required" && isOn:
			rules = append(rules, map[string]any{"rule": requiresSpec.Rule, "reason": string(*requiresSpec.Reason)})
		case marker.Key == "description":
			warnings = append(warnings, engine.Warning{Field: "spec.schema.validation.spec", Message: "the description is left out: describe the kind in spec.schema.description"})
		case marker.Key != "immutable" && marker.Key != "required":
			return nil
		}
	}
	delete(schema, "validation")
	if len(rules) > 0 {
		schema["validations"] = rules
	}
	return warnings
}

var conditionsOfChild = regexp.MustCompile(`^\$\{\s*(\w+)\.\??status\.\??conditions\s*\}$`)

// dropCopiedConditions is for a line that kro accepted before v0.9.4.
func dropCopiedConditions(schema map[string]any) []engine.Warning {
	text, _, _ := unstructured.NestedString(schema, "status", "conditions")
	found := conditionsOfChild.FindStringSubmatch(text)
	if found == nil {
		return nil
	}
	unstructured.RemoveNestedField(schema, "status", "conditions")
	return []engine.Warning{{Field: "spec.schema.status.conditions", Message: fmt.Sprintf(
		"this line is left out, since an instance has krop's conditions: to quote those of resource %q in them, give it expose: [messages]", found[1])}}
}
