package crossplane

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// splitCopy returns patches that do the same field by field, for a patch that copies an object of the composite. It is nil for other
// patches, and if the definition doesn't list all fields of the object.
func (p pruner) splitCopy(whole patch) []patch {
	names := p.fieldsOfComposite(whole.FromFieldPath)
	if whole.Type != "FromCompositeFieldPath" || len(whole.Transforms) > 0 || len(names) == 0 {
		return nil
	}
	parts := []patch{withEmptyObject(whole)}
	for _, name := range names {
		step := "." + name
		if strings.Contains(name, ".") {
			step = "[" + name + "]"
		}
		part := whole
		part.FromFieldPath, part.ToFieldPath = whole.FromFieldPath+step, cmp.Or(whole.ToFieldPath, whole.FromFieldPath)+step
		part.Policy.FromFieldPath = ""
		parts = append(parts, part)
	}
	return parts
}

func (p pruner) fieldsOfComposite(path string) []string {
	of := p.composite
	for _, name := range segmentsOf(path) {
		if of != nil {
			of, _ = schemaBelow(of, name)
		}
	}
	if of == nil {
		return nil
	}
	if _, takesAnyField := schemaBelow(of, ""); takesAnyField {
		return nil
	}
	return slices.Sorted(maps.Keys(of.Properties))
}

// withEmptyObject makes a patch write {} in place of its value. It still replaces what the base has, and waits for a required value.
func withEmptyObject(p patch) patch {
	toText := transform{Type: "string", String: rawFields{"type": json.RawMessage(`"Convert"`), "convert": json.RawMessage(`"ToJson"`)}}
	toEmpty := transform{Type: "match"}
	toEmpty.Match.Patterns = []rawFields{{"type": json.RawMessage(`"regexp"`), "regexp": json.RawMessage(`".*"`), "result": json.RawMessage(`{}`)}}
	p.Transforms = []transform{toText, toEmpty}
	return p
}
