package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// markLeft notes on orphans that other data of their kind is about to be created. An instance from a backup that still uses such an orphan
// then finds it newer and left, as after a release. Otherwise nothing in its inventory would show the restore.
func (ap *applier) markLeft(ctx context.Context, plan *engine.Plan, next []attempt) error {
	if !slices.ContainsFunc(ap.inventory.rows, mayStayAsOrphan) {
		return nil
	}
	created := sets.New[v1alpha1.ObjectKey]()
	for i := range next {
		if a := &next[i]; a.child.Observed == nil && mayHoldData(a.row) {
			created.Insert(place(a.child.Key))
		}
	}
	replaced := slices.DeleteFunc(named(engine.Rows(plan, ap.inventory.rows)), func(row v1alpha1.ComposedResource) bool {
		return !mayStayAsOrphan(row) || !created.Has(place(row.Key()))
	})
	return ap.scope.composer.editAll(ctx, ap.scope.request, replaced, func(_ v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		if isTerminating(live) || hashOf(live) == "" || deletion.CounterOn(live, ap.scope.request.Instance.GetUID()) > ap.inventory.counter {
			return nil
		}
		left := ap.scope.request.withCounter(live, nil, ap.inventory.counter)
		unstructured.RemoveNestedField(left.Object, "metadata", "annotations", v1alpha1.AnnotationDesiredHash)
		return left
	})
}

// mayStayAsOrphan leaves out runs and nested instances, whose hash decides what happens to them.
func mayStayAsOrphan(row v1alpha1.ComposedResource) bool {
	if row.Nested || row.RunResult != "" || row.HoldsData == v1alpha1.DataNone {
		return false
	}
	return row.State == v1alpha1.StateOrphaned || row.Cause == v1alpha1.CauseRevisionChanged || row.Cause == v1alpha1.CauseReferenceChanged
}

// markUnwritten updates the marks and owners of the children that Apply could not write, for example since they wait for a value.
func (ap *applier) markUnwritten(ctx context.Context, inventory []v1alpha1.ComposedResource) error {
	outdated := slices.DeleteFunc(named(inventory), func(row v1alpha1.ComposedResource) bool {
		live := ap.inventory.observed[row.Key()]
		return live == nil || fate.IsLeaving(row) || ap.scope.request.remarkedAndReowned(row, inventory, live, ap.scope.bindings) == nil
	})
	return ap.scope.composer.markAll(ctx, ap.scope.request, outdated, inventory, ap.instances)
}
