package engine

import (
	"maps"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// FieldPath leads to a field of a child, as krop plan shows it: by names of fields, keys of maps, and names of lists' elements. An
// element without a name has its position instead.
type FieldPath []string

// WithExternal returns the child with its external fields as they are in live. If live is nil, the result has none of them: that is
// what krop applies once the child exists. The result shares values with both objects.
func (n *Node) WithExternal(child, live *unstructured.Unstructured) *unstructured.Unstructured {
	return n.Held().Kept(child, live)
}

// transplant returns the object with the value that from has at the path. Without such a value, the field is removed.
func transplant(object, from any, path FieldPath) any {
	switch container := object.(type) {
	case map[string]any:
		source, _ := from.(map[string]any)
		if _, has := container[path[0]]; !has {
			return object // the template doesn't set it
		}
		out, value := maps.Clone(container), source[path[0]]
		switch {
		case len(path) > 1:
			out[path[0]] = transplant(container[path[0]], value, path[1:])
		case value != nil:
			out[path[0]] = value
		default:
			delete(out, path[0])
		}
		return out
	case []any:
		at := elementAt(container, path[0])
		if at < 0 || len(path) == 1 {
			return object
		}
		source, _ := from.([]any)
		var value any
		if i := elementAt(source, path[0]); i >= 0 {
			value = source[i]
		}
		out := slices.Clone(container)
		out[at] = transplant(container[at], value, path[1:])
		return out
	default:
		return object
	}
}

// elementAt finds an element of a list by its name, or else by its position; -1 if there is none.
func elementAt(list []any, key string) int {
	if at := slices.IndexFunc(list, func(element any) bool { return nameOf(element) == key }); at >= 0 {
		return at
	}
	if at, err := strconv.Atoi(key); err == nil && at >= 0 && at < len(list) {
		return at
	}
	return -1
}

// OwnedExternal returns the external fields of the child that krop owns in live; nil if there are none. krop owns them after it has
// created the child. It has to give them up before it applies the child without them, or else the API server would remove them.
func (n *Node) OwnedExternal(child, live *unstructured.Unstructured) *fieldpath.Set {
	return n.Held().Owned(child, live)
}

// Owned is OwnedExternal for all fields that are given up.
func (h HeldFields) Owned(child, live *unstructured.Unstructured) *fieldpath.Set {
	givenUp := h.GivenUp()
	if len(givenUp) == 0 || live == nil {
		return nil
	}
	owned := fieldpath.NewSet()
	for _, entry := range live.GetManagedFields() {
		if v1alpha1.InstanceOfManager(entry.Manager) == "" || entry.Subresource != "" {
			continue
		}
		for path := range fieldsOf(entry).All() {
			if slices.ContainsFunc(givenUp, func(external FieldPath) bool { return external.covers(path, child.Object) }) {
				owned.Insert(path.Copy())
			}
		}
	}
	if owned.Empty() {
		return nil
	}
	return owned
}

// covers says whether a managed field is the one that p leads to, or below it. Managed fields name elements of lists by their keys,
// which the object has.
func (p FieldPath) covers(managed fieldpath.Path, object any) bool {
	if len(managed) < len(p) {
		return false
	}
	for i, name := range p {
		switch step := managed[i]; {
		case step.FieldName != nil && *step.FieldName == name:
			fields, _ := object.(map[string]any)
			object = fields[name]
		case step.Key != nil:
			list, _ := object.([]any)
			at := elementAt(list, name)
			if at < 0 || !hasKey(list[at], step) {
				return false
			}
			object = list[at]
		default:
			return false
		}
	}
	return true
}

// hasKey says whether an element has this key. Fields of the key that the element doesn't have are defaults, such as a port's
// protocol.
func hasKey(element any, key fieldpath.PathElement) bool {
	fields, _ := element.(map[string]any)
	return !slices.ContainsFunc(*key.Key, func(part value.Field) bool {
		own, has := fields[part.Name]
		return has && !scalarHolds(own, part.Value.Unstructured(), false)
	})
}
