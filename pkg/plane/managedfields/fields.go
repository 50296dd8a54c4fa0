package managedfields

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Split returns the fields that the manager owns, and those that others own.
func Split(entries []metav1.ManagedFieldsEntry, manager string) (own, others *fieldpath.Set, _ error) {
	own, others = fieldpath.NewSet(), fieldpath.NewSet()
	for _, entry := range entries {
		fields, err := v1alpha1.OwnedFields(entry)
		if err != nil {
			return nil, nil, err
		}
		if entry.Manager == manager && entry.Subresource == "" {
			own = own.Union(fields)
		} else {
			others = others.Union(fields)
		}
	}
	return own, others, nil
}

// Has says whether there is a value at the path. An element of a list whose key has a default may not be found.
func Has(in any, path fieldpath.Path) bool {
	if len(path) == 0 {
		return true
	}
	element, rest := path[0], path[1:]
	if element.FieldName != nil {
		fields, _ := in.(map[string]any)
		inner, found := fields[*element.FieldName]
		return found && Has(inner, rest)
	}
	items, _ := in.([]any)
	if element.Index != nil {
		return *element.Index < len(items) && Has(items[*element.Index], rest)
	}
	return slices.ContainsFunc(items, func(item any) bool { return isElement(item, element) && Has(item, rest) })
}

// isElement says whether an item of a list is the one that a path names by its value or by its key.
func isElement(item any, named fieldpath.PathElement) bool {
	if named.Value != nil {
		return value.Equals(*named.Value, value.NewValueInterface(item))
	}
	fields, _ := item.(map[string]any)
	return named.Key != nil && !slices.ContainsFunc(*named.Key, func(key value.Field) bool {
		field, found := fields[key.Name]
		return !found || !value.Equals(key.Value, value.NewValueInterface(field))
	})
}

// mayBeElement is isElement for an item that leaves parts of its key to defaults.
func mayBeElement(item any, named fieldpath.PathElement) bool {
	fields, _ := item.(map[string]any)
	return named.Key != nil && !slices.ContainsFunc(*named.Key, func(key value.Field) bool {
		field, found := fields[key.Name]
		return found && !value.Equals(key.Value, value.NewValueInterface(field))
	})
}

// IsSetIn says whether a template has a field that managed fields name.
func IsSetIn(desired *unstructured.Unstructured, path fieldpath.Path) bool {
	return Has(desired.Object, path) || Has(desired.Object, withoutDefaultProtocol(path))
}

// isSetAs is isElement for an item of a template.
func isSetAs(item any, named fieldpath.PathElement) bool {
	return isElement(item, named) || isElement(item, withoutDefaultProtocol(fieldpath.Path{named})[0])
}

// withoutDefaultProtocol names a port as most templates do.
func withoutDefaultProtocol(path fieldpath.Path) fieldpath.Path {
	out := path.Copy()
	for i, step := range out {
		if step.Key != nil && len(*step.Key) > 1 {
			out[i].Key = new(slices.DeleteFunc(slices.Clone(*step.Key), func(field value.Field) bool {
				return field.Name == "protocol" && field.Value.IsString() && field.Value.AsString() == "TCP"
			}))
		}
	}
	return out
}

// OwnsAny says whether a set has a field, or one within it.
func OwnsAny(owned *fieldpath.Set, path fieldpath.Path) bool {
	below := owned
	for _, step := range path {
		below = below.WithPrefix(step)
	}
	return owned.Has(path) || !below.Empty()
}

// Disown removes fields from those that a manager owns.
func Disown(entry *metav1.ManagedFieldsEntry, disowned *fieldpath.Set) error {
	if disowned == nil || entry.FieldsV1 == nil {
		return nil
	}
	owned, err := v1alpha1.OwnedFields(*entry)
	if err != nil {
		return err
	}
	left, err := owned.Difference(disowned).ToJSON()
	if err != nil {
		return fmt.Errorf("fields of %s: %w", entry.Manager, err)
	}
	entry.FieldsV1.SetRawBytes(left)
	return nil
}
