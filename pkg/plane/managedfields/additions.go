package managedfields

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"
)

// Additions are the largest parts of an object that some managers have written, and that its template lacks. An apply leaves them.
type Additions []fieldpath.Path

// AdditionsBy leaves out what a third manager has written too, and what is spared. That may be nil.
func AdditionsBy(by Managers, live, desired *unstructured.Unstructured, manager string, spared *fieldpath.Set) (found Additions, _ error) {
	isOwn := func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == manager && entry.Subresource == ""
	}
	theirs, err := fieldsBy(by, live)
	if err != nil || theirs.Empty() {
		return nil, err
	}
	fixed, err := fieldsBy(func(entry metav1.ManagedFieldsEntry) bool { return !by(entry) && !isOwn(entry) }, live)
	if err != nil {
		return nil, err
	}
	if spared != nil {
		fixed = fixed.Union(spared)
	}
	for path := range theirs.All() { // a map or a list comes before its content
		if !found.Contain(path) && !isKeyField(path) && !IsSetIn(desired, path) && !OwnsAny(fixed, path) {
			found = append(found, path.Copy())
		}
	}
	return found, nil
}

// fieldsBy returns all that some managers own.
func fieldsBy(by Managers, live *unstructured.Unstructured) (*fieldpath.Set, error) {
	entries := slices.DeleteFunc(live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return !by(entry) })
	_, fields, err := Split(entries, "")
	return fields, err
}

// isKeyField says whether a path leads to a field that names its element of a list, and so only goes with that.
func isKeyField(path fieldpath.Path) bool {
	if len(path) < 2 {
		return false
	}
	element, last := path[len(path)-2], path[len(path)-1]
	if element.Key == nil || last.FieldName == nil {
		return false
	}
	return slices.ContainsFunc(*element.Key, func(key value.Field) bool { return key.Name == *last.FieldName })
}

// Contain says whether a field is one of the additions, or within one.
func (a Additions) Contain(path fieldpath.Path) bool {
	return slices.ContainsFunc(a, func(added fieldpath.Path) bool { return len(added) <= len(path) && added.Equals(path[:len(added)]) })
}

func (a Additions) names() (names []string) {
	for _, path := range a {
		names = append(names, NameOf(path))
	}
	return names
}

// NameOf is a path as API servers print it.
func NameOf(path fieldpath.Path) string { return path.String()[len("."):] }

// RemovedEdits names the fields that kubectl had written in a child, and that a write has removed.
func RemovedEdits(before, after *unstructured.Unstructured, manager string) []string {
	removed, _ := AdditionsBy(InVersionOf(after, IsOfKubectl), before, after, manager, nil) // the write has read them
	return removed.names()
}
