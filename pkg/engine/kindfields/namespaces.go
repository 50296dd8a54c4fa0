package kindfields

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// NamespaceField names or selects namespaces, and is not the namespace of a reference. So krop never rewrites it.
type NamespaceField struct {
	// At is its path in an instance.
	At         knownkinds.Path
	IsRequired bool
}

// CanBeLeftOut says whether schema.from.except can have the field.
func (f NamespaceField) CanBeLeftOut() bool {
	hasPath := slices.Equal(knownkinds.ParsePath(f.At.String()), f.At)
	return !f.IsRequired && hasPath && len(f.At) <= maxSteps
}

// NamespaceFields returns those among the taken fields, in a stable order. None is inside another.
func (k *Kind) NamespaceFields(taken *Taken) []NamespaceField {
	return namespaceFieldsIn(taken.Spec, k.Spec, knownkinds.Path{"spec"})
}

func namespaceFieldsIn(taken, original Schema, at knownkinds.Path) (found []NamespaceField) {
	if each := elementsOf(taken); each != nil {
		return namespaceFieldsIn(*each, *orAny(elementsOf(original)), into(at, knownkinds.EachItem))
	}
	isMap := elementsOf(original) != nil // its keys, such as those of labels, mean nothing to the kind
	keys := sets.KeySet(original.Properties).Union(sets.KeySet(taken.Properties))
	for _, name := range sets.List(sets.KeySet(taken.Properties)) {
		if !isMap && isNamespaceField(into(at, name), taken.Properties[name], keys) {
			found = append(found, NamespaceField{into(at, name), slices.Contains(original.Required, name)})
			continue
		}
		below, _ := Below(original, name)
		found = append(found, namespaceFieldsIn(taken.Properties[name], below, into(at, name))...)
	}
	return found
}

func isNamespaceField(at knownkinds.Path, schema Schema, keys sets.Set[string]) bool {
	name := at[len(at)-1]
	if !knownkinds.IsAboutNamespaces(name, keys) {
		return false
	}
	switch schema.Type {
	case "integer", "number":
		return false
	case "boolean":
		return knownkinds.Widens(name)
	case "object", "array":
		return true
	default:
		_, isReference := knownkinds.NameBeside(at, keys)
		return !isReference
	}
}
