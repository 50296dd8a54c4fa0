package compose

import (
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Whether a child's data may be deleted depends on who has made the plan drop it. That is only known at the moment of the change,
// and the child may be pruned much later. So its row stores the cause, until the plan wants the child again.

// attributeToRevision notes the cause in the rows that the plan doesn't want, if the instance is just getting another revision.
func (p *planner) attributeToRevision(plan *engine.Plan) {
	program := p.scope.request.Program
	if !p.scope.movesRevision() {
		return
	}
	for i, row := range p.inventory.rows {
		if row.Name == "" {
			continue
		}
		revision := fate.Revision{
			After:          plan.DemandFor(row),
			Allowed:        p.scope.allowsDataLoss(row),
			Preview:        p.scope.mode.previewsEdit,
			MayReplaceData: mayReplaceData(plan, row),
		}
		if row.Nested || revision.MayReplaceData {
			revision.HashAfter = plannedHash(plan, row)
		}
		fate.AfterRevision(&p.inventory.rows[i], revision)
		// The first write uses the consent up: see limitConsents.
		isUnused := revision.Allowed && p.inventory.child(row.Key()).attempts == 0
		if node := program.NodeOf(row.ID, row.Key().GroupResource); isUnused && node != nil && nameguard.MayRename(node) {
			fate.RequestNames(&p.inventory.rows[i], fate.AnyNames)
		}
	}
}

// attributeToDependencies finds the children that only leave with something that they read. That may show after the update is stored.
func (p *planner) attributeToDependencies(plan *engine.Plan) {
	for i, row := range p.inventory.rows {
		if row.Cause != "" && plan.IsExcludedWithDependency(v1alpha1.NodeID(row.ID)) {
			fate.AsSideEffect(&p.inventory.rows[i])
		}
	}
}

// plannedHash is empty if the plan doesn't have the row's child.
func plannedHash(plan *engine.Plan, row v1alpha1.ComposedResource) string {
	if node, key := plan.Node(v1alpha1.NodeID(row.ID)), row.Key(); node != nil {
		for _, child := range node.Children {
			if child.Key == key {
				return hashOf(child.Object)
			}
		}
	}
	return ""
}

// mayReplaceData says whether an update of the row's child may delete it with its data.
func mayReplaceData(plan *engine.Plan, row v1alpha1.ComposedResource) bool {
	node := plan.Node(v1alpha1.NodeID(row.ID))
	return node != nil && node.UpdatePolicy.Replaces() && (row.HoldsData != v1alpha1.DataNone || engine.HoldsData(node.Node))
}
