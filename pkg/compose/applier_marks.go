package compose

import (
	"cmp"
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// markLeft notes on orphans that other data of their kind is about to be created. An instance from a backup that still uses such an orphan
// then finds it newer and left, as after a release. Otherwise nothing in its inventory would show the restore.
//
// It returns the attempts that may go on. Data waits for a mark that can succeed later, so that the next pass repeats both. A lasting
// error is only returned: it must not keep the instance from its child.
func (ap *applier) markLeft(ctx context.Context, plan *engine.Plan, next []attempt) (going []attempt, lasting error) {
	if !slices.ContainsFunc(ap.inventory.rows, mayStayAsOrphan) {
		return next, nil
	}
	results := map[v1alpha1.ObjectKey]error{}
	for _, a := range next {
		if a.child.Observed != nil || !mayHoldData(a.row) {
			going = append(going, a)
			continue
		}
		at := place(a.child.Key)
		err, isTried := results[at]
		if !isTried {
			err = ap.markOrphansAt(ctx, plan, at)
			results[at] = err
		}
		if mayPass(err) {
			ap.inventory.child(a.child.Key).refuse(err)
			continue
		}
		going = append(going, a)
		lasting = cmp.Or(lasting, err)
	}
	return going, lasting
}

// mayPass says whether a write has failed for an outage, also of a webhook, or for a race.
func mayPass(err error) bool {
	return plane.IsTransient(err) || budget.IsBusy(err) || apierrors.IsConflict(err)
}

func (ap *applier) markOrphansAt(ctx context.Context, plan *engine.Plan, at v1alpha1.ObjectKey) error {
	request, counter := ap.scope.request, ap.inventory.counter
	orphans := slices.DeleteFunc(named(engine.Rows(plan, ap.inventory.rows)), func(row v1alpha1.ComposedResource) bool {
		return !mayStayAsOrphan(row) || place(row.Key()) != at
	})
	return ap.scope.composer.editAll(ctx, request, orphans, func(_ v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		if isTerminating(live) || hashOf(live) == "" || deletion.CounterOn(live, request.Instance.GetUID()) > counter {
			return nil
		}
		left := request.withCounter(live, nil, counter)
		unstructured.RemoveNestedField(left.Object, "metadata", "annotations", v1alpha1.AnnotationDesiredHash)
		return left
	})
}

// mayStayAsOrphan leaves out runs and nested instances, whose hash decides what happens to them.
func mayStayAsOrphan(row v1alpha1.ComposedResource) bool {
	if row.Nested || row.RunResult != "" || row.HoldsData == v1alpha1.DataNone {
		return false
	}
	unasked := []v1alpha1.Cause{v1alpha1.CauseRevisionChanged, v1alpha1.CauseReferenceChanged, v1alpha1.CauseNoConsent}
	return row.State == v1alpha1.StateOrphaned || slices.Contains(unasked, row.Cause)
}

// markUnwritten updates the marks and owners of the children that Apply could not write, for example since they wait for a value.
func (ap *applier) markUnwritten(ctx context.Context, inventory []v1alpha1.ComposedResource) error {
	outdated := slices.DeleteFunc(named(inventory), func(row v1alpha1.ComposedResource) bool {
		live := ap.inventory.observed[row.Key()]
		return live == nil || fate.IsLeaving(row) || ap.scope.request.remarkedAndReowned(row, inventory, live, ap.scope.bindings) == nil
	})
	return ap.scope.composer.markAll(ctx, ap.scope.request, outdated, inventory, ap.instances)
}
