package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// On a slow plane, the dry runs of a large instance take longer than a request may. Its consumer must still be able to write it. So a
// write needs only some of them: one for each resource, and all that can show a loss of data. A rollout needs all.

var errUnchecked = errors.New("the time has ended")

// reservedShare is the part of a write's time that is left for the needed dry runs of later levels, and for the checks after them.
const reservedShare = 4

// forDispensable is the context of the dry runs that are not needed.
func (w *work) forDispensable(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, deadline.Add(-time.Until(deadline)/reservedShare))
}

// neededFirst marks the other attempts as dispensable.
func (w *work) neededFirst(next []attempt) []attempt {
	if !w.scope.mode.isWrite {
		return next
	}
	var needed, others []attempt
	hasSample := map[v1alpha1.NodeID]bool{}
	for _, a := range next {
		a.isDispensable = hasSample[a.node.ID] && !w.mayLoseData(a)
		if a.isDispensable {
			others = append(others, a)
			continue
		}
		hasSample[a.node.ID] = true
		needed = append(needed, a)
	}
	return slices.Concat(needed, others)
}

// mayLoseData says whether only its dry run shows what a write does to data: it may replace the child, change a nested instance, or
// take back what an earlier instance has left.
func (w *work) mayLoseData(a attempt) bool {
	if a.child.Observed == nil {
		return w.scope.mode.isCreate && engine.HoldsData(a.node.Node)
	}
	return a.row.Nested || (a.node.UpdatePolicy.Replaces() && a.row.HoldsData != v1alpha1.DataNone)
}

// leaveUnchecked says whether the time of a dispensable dry run has ended. A new child then stands for its result, so that its
// dependents can be checked.
func (w *work) leaveUnchecked(a attempt) bool {
	if !a.isDispensable || !errors.Is(a.err, plane.ErrOutOfTime) {
		return false
	}
	state := w.inventory.child(a.child.Key)
	state.attempts++
	state.settled, state.skipped = a.hash(), errUnchecked
	if a.child.Observed == nil {
		w.inventory.observed[a.child.Key] = a.child.Object.DeepCopy()
	}
	return true
}

// uncheckedWarnings is one warning that counts these children, if there are any.
func (w *work) uncheckedWarnings() []string {
	unchecked := 0
	for _, state := range w.inventory.children {
		if errors.Is(state.skipped, errUnchecked) {
			unchecked++
		}
	}
	if unchecked == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the time ended before the dry runs of all children: %d are unchecked, and the status shows if one of them fails", unchecked)}
}
