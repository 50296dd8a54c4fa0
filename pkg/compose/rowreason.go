package compose

import (
	"slices"

	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// describeReferences adds to the plan's references why they could not be read.
func (r *report) describeReferences(plan *engine.Plan) []v1alpha1.ComposedReference {
	references := plan.ComposedReferences()
	for _, f := range r.reader.unreadableReferences(plan) {
		i := slices.IndexFunc(references, func(r v1alpha1.ComposedReference) bool {
			return r.ID == string(f.Node.ID) && r.Reason == v1alpha1.ReasonReadFailed
		})
		if i < 0 {
			continue
		}
		p := rejection.Classify(r.scope.request.subject(), f)
		if references[i].Details = p.Details; p.Reason != v1alpha1.ReasonChildRejected {
			references[i].Reason = p.Reason
		}
	}
	return references
}
