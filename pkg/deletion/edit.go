package deletion

import (
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// This file decides which children an edit of a blueprint keeps, so that the server and krop test agree.

// EditKeeps says whether a child stays in the plan of the edited blueprint, also if its resource has to wait for a dependency. If the
// edited pipeline fails, the instance keeps its revision.
func EditKeeps(edited *engine.Program, plan *engine.Plan, row v1alpha1.ComposedResource, risk engine.Risk) bool {
	id := edited.CurrentID(v1alpha1.NodeID(row.ID))
	if plan.DemandFor(RowInEdit(edited, row)) == fate.Wanted || plan.AwaitsPipeline(id, row) {
		return true
	}
	return risk == engine.RiskExcluded && plan.Includes(id)
}

// RowInEdit returns the row with the id that its resource has in the edited blueprint.
func RowInEdit(edited *engine.Program, row v1alpha1.ComposedResource) v1alpha1.ComposedResource {
	row.ID = string(edited.CurrentID(v1alpha1.NodeID(row.ID)))
	return row
}
