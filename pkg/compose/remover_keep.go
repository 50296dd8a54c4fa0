package compose

import (
	"context"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// split gives rows the states that the rule has for them.
func (r remover) split(rows []v1alpha1.ComposedResource) (going, staying []v1alpha1.ComposedResource) {
	for _, row := range rows {
		if row = decided(row, r.facts(row, nil)); row.State == v1alpha1.StateOrphaned {
			staying = append(staying, row)
		} else {
			going = append(going, row)
		}
	}
	return going, staying
}

// keep returns the inventory without the orphans that are gone, and updates the marks and owners of the others. An orphan that can't be
// reached is no failure of the instance.
func (r remover) keep(ctx context.Context, inventory, orphans []v1alpha1.ComposedResource, instances StatusWriter) []v1alpha1.ComposedResource {
	var existing []v1alpha1.ComposedResource
	var gone []removal
	present := r.composer.bindingsFor(ctx, r.request, orphans)
	for _, checked := range pass.InParallel(ctx, orphans, func(ctx context.Context, row v1alpha1.ComposedResource) removal {
		found, err := r.find(ctx, row)
		if found.live != nil {
			if row.UID = found.live.GetUID(); r.request.remarkedAndReowned(row, inventory, found.live, present) != nil {
				_ = r.composer.markAll(ctx, r.request, []v1alpha1.ComposedResource{row}, inventory, instances) // the next pass tries again
			}
		}
		return removal{row: row, gone: found.live == nil && err == nil}
	}) {
		if checked.gone {
			gone = append(gone, checked)
		} else {
			existing = append(existing, checked.row)
		}
	}
	return replaced(without(inventory, gone), existing)
}

// dropped is the row of a child that the plan no longer has, with its cause.
func dropped(plan *engine.Plan, row v1alpha1.ComposedResource) v1alpha1.ComposedResource {
	fate.Drop(&row, plan.Node(v1alpha1.NodeID(row.ID)) != nil)
	return row
}

// decided is the row of a child that the plan has dropped, in the state that the rule gives it.
func decided(row v1alpha1.ComposedResource, facts deletion.Facts) v1alpha1.ComposedResource {
	switch {
	case deletion.Decide(facts).Kept == deletion.KeptNeeded:
		row.State, row.WaitingFor = v1alpha1.StateOrphaned, ""
		pass.Explanation{Message: "is no longer part of the instance, and is kept for the data that reads it"}.PutInto(&row)
	case !deletion.Decide(facts).Removes():
		row.State, row.WaitingFor = v1alpha1.StateOrphaned, ""
		pass.Explanation{Message: "is no longer part of the instance, and is kept since nobody has asked to delete its data"}.PutInto(&row)
	case row.State != v1alpha1.StateDeleting:
		row.State, row.WaitingFor = v1alpha1.StateDeleting, ""
		pass.Explanation{Reason: v1alpha1.ReasonDeleting}.PutInto(&row)
	}
	return row
}

// holdAtTeardown finds the hold of an instance that is deleted before a pass has seen its children. It is empty if there is none.
func (r remover) holdAtTeardown(ctx context.Context, rows []v1alpha1.ComposedResource) string {
	if !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.HoldsData != v1alpha1.DataNone }) {
		return ""
	}
	newest := slices.Max(pass.InParallel(ctx, rows, func(ctx context.Context, row v1alpha1.ComposedResource) int64 {
		if r.request.Version != nil && r.request.Version(row.UID) != "" {
			return 0
		}
		if found, _ := r.find(ctx, row); found.live != nil && !deletion.IsReleased(found.live) { // remove reads it again, and reports an error
			return deletion.CounterOn(found.live, r.request.Instance.GetUID())
		}
		return 0
	}))
	if newest <= deletion.CounterOf(r.request.Instance) {
		return ""
	}
	return r.request.holdToken(newest)
}

// addLiveFacts is the last step before a child is deleted. It asks about the other instances: a nested one may have released a child in a
// container a moment ago. It also records the volume claims that the deletion would leave.
func (r remover) addLiveFacts(ctx context.Context, row v1alpha1.ComposedResource, facts deletion.Facts, found located) (_ deletion.Facts, err error) {
	if deletion.Decide(facts).Verdict != deletion.Delete || isTerminating(found.live) {
		return facts, nil
	}
	neighbours, child := r.composer.Neighbours, r.request.childAt(row.Key())
	if !isContainer(row) {
		return facts, neighbours.RecordClaims(ctx, child, found.live)
	}
	facts.Occupied, err = neighbours.IsOccupied(ctx, child)
	if !facts.Occupied && err == nil {
		facts.Occupied, err = neighbours.ReadContents(ctx, child, found.at)
	}
	return facts, err
}

const reasonChildKept = "ChildKept"

// isOfStep says whether the row's resource has beforeDeletion.
func (r remover) isOfStep(row v1alpha1.ComposedResource) bool {
	return slices.ContainsFunc(r.request.Program.Nodes, func(node engine.Node) bool { return isStep(node) && string(node.ID) == row.ID })
}
