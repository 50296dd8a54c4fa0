package compose

import (
	"cmp"
	"maps"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// safeguarded is nil if nothing changes.
func (w *work) safeguarded(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
	if isTerminating(live) || !engine.Marked(live) {
		return nil
	}
	out := live.DeepCopy()
	out.SetAnnotations(saferMarks(live.GetAnnotations(), w.scope.request.marksOf(row, w.inventory.rows)))
	if len(bindingsOf(live)) > 0 { // a first owner would take a protection away
		out = cmp.Or(w.scope.request.withOwners(row, out, w.scope.bindings), out)
	}
	if equality.Semantic.DeepEqual(out.Object["metadata"], live.Object["metadata"]) {
		return nil
	}
	if !fate.InRow(row).MayHaveOwner() {
		disownBySiblings(out, w.inventory.rows)
	}
	return out
}

// saferMarks adds those of the wanted marks to a child's annotations that are missing, or that keep more.
func saferMarks(has, wanted map[string]string) map[string]string {
	const data, protected, policy = v1alpha1.AnnotationHoldsData, v1alpha1.AnnotationInstanceProtected, v1alpha1.AnnotationDeletionPolicy
	marks := maps.Clone(wanted)
	maps.Copy(marks, has)
	marks[data] = string(fate.Most(v1alpha1.DataMark(marks[data]), v1alpha1.DataMark(wanted[data])))
	if wanted[protected] == "true" {
		marks[protected] = "true"
	}
	if !v1alpha1.DeletionPolicy(marks[policy]).Keeps() {
		marks[policy] = wanted[policy]
	}
	return marks
}
