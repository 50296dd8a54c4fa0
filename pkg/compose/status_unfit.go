package compose

import (
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// withUnfitness ends the readiness of an instance that has lost its data, that serves a stale copy, or that has such a nested one.
func withUnfitness(health engine.Health, plan *engine.Plan, rows []v1alpha1.ComposedResource) engine.Health {
	if health.Summary != v1alpha1.SummaryActive {
		return health
	}
	if slices.ContainsFunc(rows, engine.HasLostItsData) {
		return health.AsUnfit(v1alpha1.ReasonRecreated, describeLosses(rows))
	}
	if slices.ContainsFunc(rows, plan.ServesStaleCopy) {
		return health.AsUnfit(v1alpha1.ReasonNamedObjectMissing, strings.Join(describeWithheld(plan), "; "))
	}
	for _, row := range rows {
		if row.Nested && engine.IsUnfitReason(row.Reason) {
			return health.AsUnfit(row.Reason, row.Message)
		}
	}
	return health
}
