package compose

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/internal/clients/workload"
	"go.opendefense.cloud/krop/internal/composing/diagnosis"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

func (w *work) diagnoser(plan *engine.Plan) diagnosis.Diagnoser {
	return diagnosis.Diagnoser{
		Plan: plan, Observed: w.observed, Stored: w.stored, Causes: w.request.Causes, Hider: w.secretHider,
		IsChanged: func(row v1alpha1.ComposedResource) bool { return w.isToBeWritten(row) || w.movesRevision() },
	}
}

// secretHider knows the Secrets that the instance writes or reads. It is nil if one of them may be missing.
func (w *work) secretHider() *strings.Replacer {
	secrets := corev1.Resource("secrets")
	for key := range w.unreadable {
		if key.GroupResource == secrets {
			return nil
		}
	}
	objects := slices.Collect(maps.Values(w.observed))
	for key, state := range w.children {
		if key.GroupResource == secrets && state.err != nil && state.live == nil {
			return nil
		}
	}
	for _, r := range w.readings { // with the values that this work has replaced
		objects = append(objects, r.object)
	}
	for _, read := range w.references {
		objects = append(objects, read.Objects...)
	}
	return workload.Hider(objects...)
}

// recordCauses records an event for each new cause.
func (c *Composer) recordCauses(request Request, diagnoser diagnosis.Diagnoser, rows []v1alpha1.ComposedResource) {
	for _, row := range rows {
		if diagnoser.HasNewCause(row) {
			c.record(request, events.Event{Warning: row.Reason != v1alpha1.ReasonPodWaiting, Reason: row.Reason, Message: row.Message})
		}
	}
}
