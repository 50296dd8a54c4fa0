package compose

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// isOlderThan says whether a child was written for a later state of the instance.
func (r Request) isOlderThan(child metav1.Object) bool {
	return deletion.CounterOn(child, r.Instance.GetUID()) > deletion.CounterOf(r.Instance)
}

// isOutdatedFor says whether a child's safeguards may be newer than the instance. A released child that the inventory still lists shows
// that too, whichever instance of this name has released it.
func (r Request) isOutdatedFor(child metav1.Object) bool {
	return deletion.IsHeld(r.Instance) || r.isOlderThan(child) || deletion.IsReleased(child)
}

// withCounter is a child as it is about to be written. A write that only reverts drift leaves the counter. live may be nil.
func (r Request) withCounter(child, live *unstructured.Unstructured, counter int64) *unstructured.Unstructured {
	marks := map[string]string{
		v1alpha1.AnnotationCounter:      deletion.CounterMark(r.Instance, counter),
		v1alpha1.AnnotationNamespaceUID: string(deletion.NamespaceOf(r.Instance)),
		v1alpha1.AnnotationRootInstance: rootOf(r.Instance),
	}
	child, keeps := child.DeepCopy(), live != nil && hasSameMarks(live, child)
	for key, value := range marks {
		if keeps {
			value = live.GetAnnotations()[key]
		}
		if value != "" {
			v1alpha1.Annotate(child, key, value)
		}
	}
	return child
}

// withPauseNoted adds the counter of a paused instance to an edit of a child's marks. A restore to before the pause then finds the child
// newer, and doesn't revert what was done to it by hand. edited and the result are nil if nothing changes.
func (r Request) withPauseNoted(edited, live *unstructured.Unstructured) *unstructured.Unstructured {
	if v1alpha1.PausedBy(r.Instance) == "" || deletion.IsHeld(r.Instance) || isTerminating(live) || !engine.Marked(live) {
		return edited
	}
	counter := deletion.CounterOf(r.Instance)
	if deletion.CounterOn(live, r.Instance.GetUID()) >= counter {
		return edited
	}
	return r.withCounter(cmp.Or(edited, live), nil, counter)
}

// notingPauseOnData makes up for a request that has stored a pause, and could not note it. It leaves other children, which would be
// written after each change of a paused instance.
func (r Request) notingPauseOnData(edit childEdit) childEdit {
	return func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		if row.HoldsData == v1alpha1.DataNone || row.Nested {
			return edit(row, live)
		}
		return r.withPauseNoted(edit(row, live), live)
	}
}

func (r Request) holdToken(newest int64) string {
	return tokenOf(deletion.CounterMark(r.Instance, newest))
}
