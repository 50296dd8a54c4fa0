package compose

import (
	"fmt"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
)

func explainDelay(row v1alpha1.ComposedResource, why *delay) pass.Explanation {
	return pass.Explanation{Reason: why.reason, Message: engine.Describe(row) + " " + why.words}
}

// describeStandIn says of a ready row that its Namespace is not the instance's.
func (r *report) describeStandIn(row *v1alpha1.ComposedResource) {
	message := fmt.Sprintf("%s was created again by somebody else, and krop neither changes nor deletes it. To hand it over, annotate it with %s='%s'",
		engine.Describe(*row), v1alpha1.AnnotationReleasedBy, r.scope.request.instanceKey())
	pass.Explanation{Reason: v1alpha1.ReasonNamespaceReplaced, Message: message}.PutInto(row)
}

// passOnDelays gives the rows that wait for a delayed child the reason of that child: they are not about to be written.
func (r *report) passOnDelays(plan *engine.Plan, rows []v1alpha1.ComposedResource) {
	causes := map[v1alpha1.NodeID]pass.Explanation{}
	for _, row := range rows {
		if state := r.inventory.children[row.Key()]; state != nil && state.delay != nil {
			causes[v1alpha1.NodeID(row.ID)] = explainDelay(row, state.delay)
		}
	}
	for i := range plan.Nodes { // dependencies come first
		node := &plan.Nodes[i]
		for _, dependency := range node.DependsOn {
			if cause := causes[dependency]; cause.Reason != "" && causes[node.ID].Reason == "" {
				causes[node.ID] = cause
			}
		}
	}
	for i := range rows {
		row := &rows[i]
		awaitsWrite := row.State == v1alpha1.StatePending && row.Reason == v1alpha1.ReasonNotWritten && row.WaitingFor != ""
		if cause := causes[v1alpha1.NodeID(row.ID)]; awaitsWrite && cause.Reason != "" {
			cause.PutInto(row)
		}
	}
}
