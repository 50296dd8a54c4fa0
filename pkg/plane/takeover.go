package plane

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// placeholder is the manager of an instance that never existed. It is not stored.
const placeholder = v1alpha1.FieldManagerPrefix + "00000000-0000-0000-0000-000000000000"

// takenOver returns a copy of live in which others no longer own the fields that desired has. These belong to the placeholder
// instead, from which Apply inherits them as from any predecessor. A forced apply alone would take only the fields whose values it changes.
func takenOver(live, desired *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	var entries []metav1.ManagedFieldsEntry
	all := fieldpath.NewSet()
	for _, entry := range live.GetManagedFields() {
		if entry.FieldsV1 == nil || entry.Subresource == "status" || v1alpha1.InstanceOfManager(entry.Manager) != "" {
			entries = append(entries, entry)
			continue
		}
		var owned fieldpath.Set
		if err := owned.FromJSON(entry.FieldsV1.GetRawReader()); err != nil {
			return nil, fmt.Errorf("fields of %s: %w", entry.Manager, err)
		}
		taken := setBy(desired, &owned)
		if err := disown(&entry, taken); err != nil {
			return nil, err
		}
		if all = all.Union(taken); !taken.Equals(&owned) {
			entries = append(entries, entry)
		}
	}
	fields, err := all.ToJSON()
	if err != nil || all.Empty() {
		return live, err
	}
	out := live.DeepCopy()
	out.SetManagedFields(append(entries, metav1.ManagedFieldsEntry{
		Manager: placeholder, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: desired.GetAPIVersion(),
		FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(string(fields)),
	}))
	return out, nil
}

// setBy returns those of the owned fields that desired has. A map or a list with other content is not among them, or that would go with it.
func setBy(desired *unstructured.Unstructured, owned *fieldpath.Set) *fieldpath.Set {
	set, shared := fieldpath.NewSet(), fieldpath.NewSet()
	owned.Iterate(func(path fieldpath.Path) {
		if has(desired.Object, path) || has(desired.Object, withoutDefaultProtocol(path)) {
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
