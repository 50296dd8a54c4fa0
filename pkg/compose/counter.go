package compose

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// An instance's counter is stored before a child notes it. It only grows after the children were compared with it: otherwise a few writes
// would hide a restore.

// isOlderThan says whether a child was written for a later state of the instance.
func (r Request) isOlderThan(child metav1.Object) bool {
	return deletion.CounterOn(child, r.Instance.GetUID()) > deletion.CounterOf(r.Instance)
}

// withCounter is a child as it is about to be written. A write that only reverts drift leaves the counter. live may be nil.
func (r Request) withCounter(child, live *unstructured.Unstructured, counter int64) *unstructured.Unstructured {
	marks := map[string]string{
		v1alpha1.AnnotationCounter:      deletion.CounterMark(r.Instance, counter),
		v1alpha1.AnnotationNamespaceUID: string(deletion.NamespaceOf(r.Instance)),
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

// newestCounter is the highest one on the children that were read.
func (w *work) newestCounter() (newest int64) {
	for _, state := range w.children {
		if state.live != nil {
			newest = max(newest, deletion.CounterOn(state.live, w.request.Instance.GetUID()))
		}
	}
	return newest
}

// successorOn is the later instance of this key that has written a child, as it was read; empty if there is none.
func (w *work) successorOn(state *childState) types.UID {
	if state.live == nil || state.row < 0 {
		return ""
	}
	return deletion.SuccessorOn(state.live, w.request.Instance, w.request.instanceKey(), w.rows[state.row])
}

// successor is one of these for all children, and the same one in each pass.
func (w *work) successor() (uid types.UID) {
	for _, state := range w.children {
		uid = max(uid, w.successorOn(state))
	}
	return uid
}

// counterOfRevision is the counter for the next children. It grows once if they are written for another revision.
func (w *work) counterOfRevision() int64 {
	if !w.movesRevision() || w.counter != deletion.CounterOf(w.request.Instance) {
		return w.counter
	}
	return w.counter + 1
}

// recordCounter also ends a hold.
func (w *work) recordCounter(ctx context.Context, counter int64, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, error) {
	composition, err := engine.CompositionOf(stored)
	if err != nil {
		return nil, err
	}
	w.counter, composition.Counter, composition.Hold = counter, counter, ""
	composition.WorkloadChanged = w.workloadChanged
	return recordComposition(ctx, statuses, stored, composition)
}

// IsCurrent says whether all children of a stored instance could be read, and none is newer than it. The caller needs no lock.
func (c *Composer) IsCurrent(ctx context.Context, request Request) bool {
	composition, err := engine.CompositionOf(request.Instance)
	r := remover{composer: c, request: request, facts: func(v1alpha1.ComposedResource) deletion.Facts { return deletion.Facts{} }}
	return err == nil && composition.Hold == "" &&
		!slices.Contains(composing.InParallel(ctx, named(composition.Resources), func(ctx context.Context, row v1alpha1.ComposedResource) bool {
			found, err := r.find(ctx, row)
			return err == nil && (found.live == nil || !request.isOlderThan(found.live))
		}), false)
}
