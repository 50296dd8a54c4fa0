package compose

import (
	"go.opendefense.cloud/krop/internal/composing/diagnosis"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

func (r *report) diagnoser(plan *engine.Plan) diagnosis.Diagnoser {
	return diagnosis.Diagnoser{
		Plan: plan, Observed: r.inventory.observed, Stored: r.inventory.stored, Causes: r.scope.request.Causes, Secrets: r.reader.secretsIfComplete(),
		IsChanged: func(row v1alpha1.ComposedResource) bool {
			return r.inventory.isToBeWritten(row) || r.scope.movesRevision()
		},
	}
}

// recordCauses records an event for each new cause.
func (c *Composer) recordCauses(request Request, diagnoser diagnosis.Diagnoser, rows []v1alpha1.ComposedResource) {
	for _, row := range rows {
		if diagnoser.HasNewCause(row) {
			c.record(request, events.Event{Warning: row.Reason != v1alpha1.ReasonPodWaiting, Reason: row.Reason, Message: row.Message})
		}
	}
}
