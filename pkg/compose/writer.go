package compose

import (
	"cmp"
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// writer knows whether a child is up to date, and writes or dry-runs it. Writes run in parallel, so they only read the inventory, and
// return their result in the attempt.
type writer struct {
	scope     *scope
	inventory *inventory
	ownership *ownership

	setup *namespacesetup.Setup
}

// writeChild creates or updates one child. In a dry run, the API server only checks the write.
func (w *writer) writeChild(ctx context.Context, a attempt) attempt {
	ctx, end := childSpan(ctx, a.node.ID, a.child.Key)
	defer end()
	at, err := w.scope.plane(ctx, a.child.Key.Target)
	if err != nil {
		a.err = err
		return a
	}
	live := a.child.Observed
	if live == nil && a.foreign != nil {
		if !w.ownership.adoptable(a) {
			a.err = w.ownership.inTheWay(a)
			return a
		}
		live = a.foreign
	}
	planned := a
	a.child.Object = w.scope.request.withCounter(engine.WithData(a.withCreation(live)), live, w.inventory.counter)
	switch a.child.Object = a.withRunFinalizer(live); {
	case live == nil:
		if a = w.withMovedValues(ctx, a); a.err != nil {
			return a
		}
		a.answer, a.err = w.create(ctx, at, a)
	case a.needsReplacement(live):
	case w.isOnlyNormalized(ctx, at, a):
		a.answer = live
	default:
		a = w.withGenerated(a, live)
		a.answer, a.err = w.apply(ctx, at, a, live)
	}
	if a.replaces = a.needsReplacement(live); a.replaces {
		a.answer, a.err = w.replace(ctx, at, a, live)
	}
	a.err = rejection.ExplainQuantities(a.child.Object, rejection.Concise(a.err, a.node.UpdatePolicy))
	if errors.Is(a.err, errReplaced) || apierrors.IsAlreadyExists(a.err) || apierrors.IsConflict(a.err) || live != nil && plane.IsGone(a.err) {
		now := w.scope.read(ctx, reading{key: a.child.Key, gvr: a.node.GVR})
		a.found = &now
	}
	if a.err == nil && !w.scope.mode.checksOnly {
		w.noteNormalized(planned, a.answer)
		w.scope.composer.wrote(ctx, w.scope.request, a, live)
	}
	return a
}

// apply updates an existing child, and leaves its external fields as they are.
func (w *writer) apply(ctx context.Context, at plane.Plane, a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	options := w.scope.writeOptions()
	// An apply leaves owners that others have written, as a restore does.
	if owners := live.GetOwnerReferences(); !w.scope.mode.checksOnly && slices.ContainsFunc(owners, a.isLostOwner) {
		disowned := live.DeepCopy()
		disowned.SetOwnerReferences(slices.DeleteFunc(owners, a.isLostOwner))
		var err error
		if live, err = at.Update(ctx, a.node.GVR, disowned, options); err != nil {
			return nil, err
		}
	}
	a.child.Object = w.scope.request.withBorrowedMark(a, live)
	live, err := w.removeBorrowedMark(ctx, at, a, live)
	if err != nil {
		return nil, err
	}
	if !w.scope.mode.checksOnly && a.node.Target == v1alpha1.TargetConsumer {
		if err := w.scope.composer.confirmNewOwners(ctx, w.scope.request, live, a.child.Object); err != nil {
			return nil, err
		}
	}
	live = cmp.Or(a.node.WithLeftoverKeys(a.child.Object, live, options.FieldManager), live)
	if engine.IsNested(live) && !w.scope.asksNested() {
		a.child.Object = w.scope.withCause(a)
	}
	live, err = w.withInherited(a, live)
	if err != nil {
		return nil, err
	}
	if w.scope.mode.checksOnly {
		return w.dryRunApply(ctx, at, a, live)
	}
	options.Disown, options.TakeOver = w.scope.takeover.Disowned(a.givenUp(live), a.child.Object, live), a.foreign != nil && !engine.Marked(a.foreign)
	options.Spared = a.spared(live, options.FieldManager)
	return at.Apply(ctx, a.node.GVR, a.held(live).Applied(a.child.Object, live), live, options)
}

// dryRunApply can't give up external fields. So that the API server doesn't remove them, it applies their present values.
func (w *writer) dryRunApply(ctx context.Context, at plane.Plane, a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	live = w.scope.request.withOtherWritersFields(live, a.row)
	options := w.scope.dryRunOptions()
	options.Warn = w.scope.warnOn(a.node.Target)
	options.Spared = a.spared(live, options.FieldManager)
	return at.Apply(ctx, a.node.GVR, a.withKeptValues(live), live, options)
}

// resizer is false unless the StatefulSet exists and stays, and its plane is known.
func (w *writer) resizer(ctx context.Context, set statefulSet, state *childState) (volumes.Resizer, bool) {
	live, hasClaims := volumes.Of(set.key, state.live)
	if !hasClaims || state.foreign != nil || isTerminating(state.live) {
		return volumes.Resizer{}, false
	}
	at, err := w.scope.plane(ctx, set.key.Target) // the StatefulSet was read there
	return volumes.Resizer{At: at, Wanted: set.wanted, Live: live, DryRun: w.scope.mode.checksOnly, Corrects: w.scope.mode.isWrite}, err == nil
}

// removeBorrowedMark updates an object that has consented. An apply would leave a mark that a restore of the host has written.
func (w *writer) removeBorrowedMark(ctx context.Context, at plane.Plane, a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	options := w.scope.writeOptions()
	if options.DryRun || !w.scope.request.endsBorrowing(live) {
		return live, nil
	}
	owned := live.DeepCopy()
	unstructured.RemoveNestedField(owned.Object, "metadata", "annotations", v1alpha1.AnnotationBorrowed)
	return at.Update(ctx, a.node.GVR, owned, options)
}

// withInherited is the existing object as an apply has to see it.
func (w *writer) withInherited(a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if w.scope.takeover.Identity == nil || a.child.Key.Target != v1alpha1.TargetHost || !deletion.IsReleased(live) {
		return live, nil
	}
	return composite.WithInheritedFields(live)
}
