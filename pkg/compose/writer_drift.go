package compose

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// maxNormalized bounds the memory of children that API servers store otherwise than they are applied, at some 250 bytes each. One
	// that is forgotten costs a dry run.
	maxNormalized = 1 << 16
	// normalizedMemory is how long passes let a child keep what a mutating policy has done that no longer exists.
	normalizedMemory = time.Hour
)

// normalized is drift that an apply leaves as it is.
type normalized struct {
	child          types.UID
	desired, drift string
}

func (w *writer) driftOf(a attempt, object *unstructured.Unstructured) engine.Drift {
	desired := a.node.WithGenerated(a.child.Object, object, engine.GeneratedKey.Placeholder)
	if a.node.Composed || a.node.Managed {
		desired = composite.WithResolved(desired, object)
	}
	return engine.DriftOf(a.held(object).Applied(desired, object), object, w.scope.writeOptions().FieldManager)
}

// isStillUpToDate is isUpToDate without repeating a comparison, which is the costliest step of a pass. It must not be called in parallel.
func (w *writer) isStillUpToDate(state *childState, a attempt) bool {
	objects := comparedObjects{a.child.Object, a.child.Observed}
	if state.upToDate != objects && !w.isUpToDate(a) {
		return false
	}
	state.upToDate = objects
	return true
}

// isUpToDate says whether it is known that applying an existing child would change nothing.
func (w *writer) isUpToDate(a attempt) bool {
	live := a.child.Observed
	if w.isOutdated(a) {
		return false
	}
	drift := w.driftOf(a, live)
	if drift.Hash == "" {
		return true
	}
	_, known := w.scope.composer.normalized.Get(normalized{live.GetUID(), a.hash(), drift.Hash})
	return known
}

// isOutdated says whether an existing child has to be written, whatever others have done to it.
func (w *writer) isOutdated(a attempt) bool {
	live := a.child.Observed
	if a.child.Run.Repeats(live) {
		return true
	}
	return a.hash() != hashOf(live) || a.node.LacksGenerated(live) || a.losesOwner() || a.ownedExternal(live) != nil || w.scope.request.endsBorrowing(live) ||
		a.node.WithLeftoverKeys(a.child.Object, live, w.scope.writeOptions().FieldManager) != nil
}

// noteNormalized remembers the drift of an object that the API server has answered a write with. krop's own answer may already have a
// later change of the metadata, so the drift of a nested instance only counts if the write has left it as it was.
func (w *writer) noteNormalized(a attempt, answer *unstructured.Unstructured) {
	drift, before := w.driftOf(a, answer), a.child.Observed
	if drift.Hash != "" && (!engine.IsNested(answer) || before != nil && w.driftOf(a, before).Hash == drift.Hash) {
		w.scope.composer.normalized.Add(normalized{answer.GetUID(), a.hash(), drift.Hash}, struct{}{}, normalizedMemory)
	}
}

// isOnlyNormalized asks the API server about drift that no other manager has written. A real apply would change who owns which
// fields, even if it changes no value.
func (w *writer) isOnlyNormalized(ctx context.Context, at plane.Plane, a attempt) bool {
	live := a.child.Observed
	if w.scope.mode.checksOnly || live == nil || w.isOutdated(a) || !hasSameMarks(live, a.child.Object) {
		return false
	}
	drift := w.driftOf(a, live)
	if drift.Taken {
		return false
	}
	a.child.Object = a.node.WithGenerated(a.child.Object, live, engine.GeneratedKey.Placeholder)
	answer, err := w.dryRunApply(ctx, at, a, live)
	return err == nil && w.driftOf(a, answer).Hash == drift.Hash
}

// isSettled says whether there is nothing to be done about a child now.
func (w *writer) isSettled(s *childState, next attempt) bool {
	if s.attempts >= maxAttempts || s.settled != "" && s.settled == next.hash() {
		return true
	}
	live := next.child.Observed
	return live != nil && (isTerminating(live) || next.child.Run.CleanedUp || w.isStillUpToDate(s, next))
}
