package managedfields

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Managers selects entries of managed fields.
type Managers func(metav1.ManagedFieldsEntry) bool

// IsOfKubectl leaves out kubectl scale, whose number is no edit of the template.
func IsOfKubectl(entry metav1.ManagedFieldsEntry) bool {
	return strings.HasPrefix(entry.Manager, "kubectl") && entry.Subresource == ""
}

// InVersionOf leaves out the entries of other API versions, in which the same path may be another field.
func InVersionOf(object *unstructured.Unstructured, selects Managers) Managers {
	return func(entry metav1.ManagedFieldsEntry) bool {
		return entry.APIVersion == object.GetAPIVersion() && selects(entry)
	}
}

// Transfer gives fields of some managers to another one.
type Transfer struct {
	From  Managers
	To    string
	Takes func(fieldpath.Path) bool
}

// In returns a copy of live with the new owner; live itself if nothing is taken.
func (t Transfer) In(live, desired *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	var entries []metav1.ManagedFieldsEntry
	all := fieldpath.NewSet()
	for _, entry := range live.GetManagedFields() {
		if entry.FieldsV1 == nil || !t.From(entry) {
			entries = append(entries, entry)
			continue
		}
		owned, err := v1alpha1.OwnedFields(entry)
		if err != nil {
			return nil, err
		}
		taken := t.among(owned)
		if err := Disown(&entry, taken); err != nil {
			return nil, err
		}
		all = all.Union(taken)
		if !taken.Equals(owned) {
			entries = append(entries, entry)
		}
	}
	fields, err := all.ToJSON()
	if err != nil || all.Empty() {
		return live, err
	}
	out := live.DeepCopy()
	out.SetManagedFields(append(entries, metav1.ManagedFieldsEntry{
		Manager: t.To, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: desired.GetAPIVersion(),
		FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(string(fields)),
	}))
	return out, nil
}

// among returns those of the owned fields that are taken. A map or a list with other content is not, or that would go with it.
func (t Transfer) among(owned *fieldpath.Set) *fieldpath.Set {
	set, shared := fieldpath.NewSet(), fieldpath.NewSet()
	owned.Iterate(func(path fieldpath.Path) {
		if t.Takes(path) {
			set.Insert(path)
			return
		}
		for i, step := range path {
			if step.FieldName != nil {
				shared.Insert(path[:i+1])
			}
		}
	})
	return set.Difference(shared)
}
