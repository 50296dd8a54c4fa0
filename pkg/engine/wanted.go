package engine

import (
	"iter"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// WantedChildren are the children in the inventory of an instance that krop creates if they don't exist. Nothing is copied, since
// thousands of instances may be asked.
func WantedChildren(instance *unstructured.Unstructured) iter.Seq[v1alpha1.ObjectKey] {
	return func(yield func(v1alpha1.ObjectKey) bool) {
		if instance == nil || instance.GetDeletionTimestamp() != nil {
			return
		}
		inventory, _, _ := unstructured.NestedFieldNoCopy(instance.Object, "status", "composition", "resources")
		rows, _ := inventory.([]any)
		for _, each := range rows {
			fields, _ := each.(map[string]any)
			text := func(field string) string { value, _ := fields[field].(string); return value }
			row := v1alpha1.ComposedResource{
				Target: v1alpha1.Target(text("target")), APIVersion: text("apiVersion"), Resource: text("resource"),
				Namespace: text("namespace"), Name: text("name"), State: v1alpha1.State(text("state")),
			}
			if row.Name != "" && row.State != v1alpha1.StateDeleting && row.State != v1alpha1.StateOrphaned && !yield(row.Key()) {
				return
			}
		}
	}
}
