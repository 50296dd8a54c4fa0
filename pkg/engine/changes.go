package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// ChangesPlan says whether an update of an instance may change its plan. That is so if the generation changes, as it does with
// every change outside of metadata and status, or if expressions or functions read the changed metadata.
func (p *Program) ChangesPlan(old, updated *unstructured.Unstructured) bool {
	return old.GetGeneration() != updated.GetGeneration() || Depth(old) != Depth(updated) || p.Pipeline.seesChange(old, updated) ||
		slices.ContainsFunc(p.MetadataReads, func(path []string) bool {
			return !equality.Semantic.DeepEqual(metadataAt(old, path), metadataAt(updated, path))
		})
}

// metadataAt is nil where the path leads to nothing.
func metadataAt(object *unstructured.Unstructured, path []string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, append([]string{"metadata"}, path...)...)
	return value
}
