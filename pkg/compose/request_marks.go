package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// marksOf returns the annotations by which a row's child describes itself. They are no part of its hash. A namespace holds the data
// of the children in it.
func (r Request) marksOf(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource) map[string]string {
	data := fate.Most(row.HoldsData)
	for _, inner := range contents(row, inventory) {
		data = fate.Most(data, inner.HoldsData)
	}
	marks := map[string]string{
		v1alpha1.AnnotationInstance:          r.instanceKey().String(),
		v1alpha1.AnnotationHoldsData:         string(data),
		v1alpha1.AnnotationInstanceProtected: strconv.FormatBool(deletion.IsProtected(r.Instance)),
		v1alpha1.AnnotationDeletionPolicy:    string(cmp.Or(row.DeletionPolicy, v1alpha1.DeletionDelete)),
	}
	if row.DataBasis != "" {
		marks[v1alpha1.AnnotationDataBasis] = string(row.DataBasis)
	}
	if fate.IsGuardedByParent(r.Instance) {
		marks[v1alpha1.AnnotationInstanceKept] = "true"
	}
	return marks
}

// unplannedMarks are only set when a child is written anyway.
var unplannedMarks = []string{
	v1alpha1.AnnotationCause, v1alpha1.AnnotationCreation, v1alpha1.AnnotationCounter, v1alpha1.AnnotationNamespaceUID, v1alpha1.AnnotationBorrowed,
	v1alpha1.AnnotationRootInstance, v1alpha1.AnnotationKeptBecause,
}

// hasSameMarks says whether two versions of a child have the same hash, and describe themselves alike. Marks that no plan
// has don't count.
func hasSameMarks(a, b metav1.Object) bool {
	ofA, ofB := a.GetAnnotations(), b.GetAnnotations()
	return !slices.ContainsFunc(engine.MarkKeys(), func(key string) bool {
		return ofA[key] != ofB[key] && !slices.Contains(unplannedMarks, key)
	})
}

// remarked is a child with up-to-date marks, and without a binding as its owner if it must outlive that. It is nil if nothing changes.
func (r Request) remarked(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
	has, wanted := live.GetAnnotations(), map[string]string{}
	maps.Copy(wanted, has)
	marks, isOutdated := r.marksOf(row, inventory), r.isOutdatedFor(live)
	if isOutdated { // it can add a protection, and take nothing away
		maps.DeleteFunc(marks, func(key, value string) bool {
			return key != v1alpha1.AnnotationInstanceProtected || value != "true" || deletion.IsReleased(live)
		})
	} else {
		delete(wanted, v1alpha1.AnnotationInstanceKept)
	}
	maps.Copy(wanted, marks)
	losesOwner := row.Target == v1alpha1.TargetConsumer && !r.goesWithBinding(row) && len(bindingsOf(live)) > 0
	// An orphan with assumed data may still have a sibling as its owner.
	outlivesSiblings := !fate.InRow(row).MayHaveOwner() || row.State == v1alpha1.StateOrphaned
	losesSibling := row.State == v1alpha1.StateOrphaned && slices.ContainsFunc(live.GetOwnerReferences(), isSiblingThatMayGo(inventory))
	isUpToDate := maps.Equal(has, wanted) && !losesOwner && !losesSibling
	if isTerminating(live) || isUpToDate {
		return nil
	}
	out := live.DeepCopy()
	out.SetAnnotations(wanted)
	if losesOwner {
		out.SetOwnerReferences(slices.DeleteFunc(out.GetOwnerReferences(), engine.IsBinding))
	}
	if outlivesSiblings {
		disownBySiblings(out, inventory)
	}
	if isOutdated {
		return out
	}
	return r.withCounter(out, live, deletion.CounterOf(r.Instance))
}

// disownBySiblings removes the owners of a child that krop may delete, since a garbage collector would delete the child with them.
func disownBySiblings(child *unstructured.Unstructured, inventory []v1alpha1.ComposedResource) {
	if owners := child.GetOwnerReferences(); slices.ContainsFunc(owners, isSiblingThatMayGo(inventory)) {
		child.SetOwnerReferences(slices.DeleteFunc(owners, isSiblingThatMayGo(inventory)))
	}
}

func isSiblingThatMayGo(inventory []v1alpha1.ComposedResource) func(metav1.OwnerReference) bool {
	return func(owner metav1.OwnerReference) bool {
		return slices.ContainsFunc(inventory, func(row v1alpha1.ComposedResource) bool { return row.UID == owner.UID && !row.DeletionPolicy.Keeps() })
	}
}

// checkCurrent fails with Conflict or NotFound if the stored instance asks for other children or marks than the known version does.
// instances may be nil.
func (r Request) checkCurrent(ctx context.Context, instances StatusWriter, known *unstructured.Unstructured) error {
	if instances == nil {
		return nil
	}
	current, err := instances.Get(ctx, r.instanceKey())
	if err != nil {
		return fmt.Errorf("reading the instance: %w", err)
	}
	revision := engine.RevisionOf(current)
	hasEnded := current.GetUID() != known.GetUID() || isTerminating(current)
	hasMoved := revision != engine.RevisionOf(known) && revision != r.Program.Revision
	if hasEnded || hasMoved || r.Program.ChangesPlan(known, current) || ChangesMarks(known, current) {
		return apierrors.NewConflict(r.Program.Resource(), known.GetName(), errOutdated)
	}
	return nil
}

var errOutdated = errors.New("outdated")

// ChangesMarks says whether an update of an instance changes its protection or its data policy, which its children have as marks.
func ChangesMarks(old, updated metav1.Object) bool {
	return deletion.IsProtected(old) != deletion.IsProtected(updated) || fate.IsGuardedByParent(old) != fate.IsGuardedByParent(updated) ||
		fate.ChangesPolicy(old, updated)
}
