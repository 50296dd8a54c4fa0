package composite

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// pipelineManager begins the field managers with which Crossplane applies the answers of pipelines.
	pipelineManager = "apiextensions.crossplane.io/composed"
	// patchManager is that of Compositions with the mode Resources. It never removed a field.
	patchManager = "crossplane"
	// formerInstance is the manager of an instance that never existed. An apply inherits its fields, so it is not stored.
	formerInstance = v1alpha1.FieldManagerPrefix + "00000000-0000-0000-0000-000000000001"
)

// ExternalNameField is where a managed resource has its external name.
func ExternalNameField() fieldpath.Path { return annotationField(v1alpha1.AnnotationExternalName) }

func annotationField(name string) fieldpath.Path {
	return fieldpath.MakePathOrDie("metadata", "annotations", name)
}

// WithInheritedFields returns a copy of a handed object in which an earlier instance owns what the composite has written. krop's apply
// then removes the fields that the pipeline no longer returns, as Crossplane's would have. Those of the resource's controller stay.
func WithInheritedFields(live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	var entries []metav1.ManagedFieldsEntry
	inherited := fieldpath.NewSet()
	for _, entry := range live.GetManagedFields() {
		if entry.FieldsV1 == nil || entry.Subresource != "" {
			entries = append(entries, entry)
			continue
		}
		owned, err := v1alpha1.OwnedFields(entry)
		if err != nil {
			return nil, err
		}
		var left fieldpath.Set
		owned.Iterate(func(path fieldpath.Path) {
			if isInherited(entry.Manager, path) {
				inherited.Insert(path)
			} else {
				left.Insert(path)
			}
		})
		if entries, err = appendOwner(entries, entry, &left); err != nil {
			return nil, err
		}
	}
	entries, err := appendOwner(entries, metav1.ManagedFieldsEntry{
		Manager: formerInstance, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: live.GetAPIVersion(), FieldsType: "FieldsV1",
	}, inherited)
	if err != nil {
		return nil, err
	}
	out := live.DeepCopy()
	out.SetManagedFields(entries)
	return out, nil
}

func isInherited(manager string, path fieldpath.Path) bool {
	switch last := path[len(path)-1].FieldName; {
	case path.Equals(annotationField(v1alpha1.AnnotationReleasedBy)):
		return true
	case manager == patchManager:
		return last != nil && *last == "matchControllerRef" // it matches nothing without the composite
	default:
		return strings.HasPrefix(manager, pipelineManager) && !path.Equals(ExternalNameField())
	}
}

func appendOwner(entries []metav1.ManagedFieldsEntry, owner metav1.ManagedFieldsEntry, fields *fieldpath.Set) ([]metav1.ManagedFieldsEntry, error) {
	if fields.Empty() {
		return entries, nil
	}
	encoded, err := fields.ToJSON()
	if err != nil {
		return nil, fmt.Errorf("fields of %s: %w", owner.Manager, err)
	}
	owner.FieldsV1 = metav1.NewFieldsV1(string(encoded))
	return append(entries, owner), nil
}
