package kindfields

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// References returns those in an object of the kind that have a namespace. Their paths are those in an instance.
func (k *Kind) References(object map[string]any) []knownkinds.Reference {
	var fields any = object
	if len(k.Root) > 0 {
		fields = object["spec"]
	}
	return referencesIn(fields, &k.Spec, knownkinds.Path{"spec"})
}

func referencesIn(value any, schema *Schema, at knownkinds.Path) (found []knownkinds.Reference) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			found = append(found, referencesIn(item, orAny(elementsOf(*schema)), into(at, knownkinds.EachItem))...)
		}
	case map[string]any:
		keys := keysIn(v, schema)
		for _, key := range slices.Sorted(maps.Keys(v)) {
			found = append(found, referencesInField(v, key, keys, schema, at)...)
		}
	}
	return found
}

func referencesInField(fields map[string]any, key string, keys sets.Set[string], schema *Schema, at knownkinds.Path) []knownkinds.Reference {
	text, isText := fields[key].(string)
	declared, isDeclared := schema.Properties[key]
	switch each := elementsOf(*schema); {
	case each != nil: // the keys of a map, such as labels, mean nothing to the kind
		return referencesIn(fields[key], each, into(at, key))
	case !isDeclared && !keepsUnknown(*schema):
		return nil
	case !isDeclared && !isText:
		return referencesIn(fields[key], orAny(nil), into(at, key))
	case !isText:
		return referencesIn(fields[key], &declared, into(at, key))
	}
	nameKey, isReference := knownkinds.NameBeside(into(at, key), keys)
	if !isReference || text == "" {
		return nil
	}
	return []knownkinds.Reference{{At: into(at, key), Fields: fields, NameKey: nameKey}}
}

// keysIn returns the fields that an object has, or that its schema declares.
func keysIn(fields map[string]any, schema *Schema) sets.Set[string] {
	keys := sets.KeySet(schema.Properties)
	for key, value := range fields {
		if value != nil {
			keys.Insert(key)
		}
	}
	return keys
}

func orAny(schema *Schema) *Schema {
	if schema == nil {
		return &Schema{XPreserveUnknownFields: new(true)}
	}
	return schema
}
