// Package dataloss decides which children an edit of a blueprint keeps, so that the server and krop test agree.
package dataloss

import (
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Keeps says whether a child stays in the plan of the edited blueprint, also if its resource has to wait for a new dependency. If the
// edited pipeline fails, the instance keeps its revision.
func Keeps(edited *engine.Program, plan *engine.Plan, row v1alpha1.ComposedResource, risk engine.Risk) bool {
	id := edited.CurrentID(v1alpha1.NodeID(row.ID))
	return plan.Wants(row.Key()) || risk == engine.RiskExcluded && plan.Includes(id) || plan.AwaitsPipeline(id, row)
}
