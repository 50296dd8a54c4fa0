package engine

import (
	"go.opendefense.cloud/krop/internal/api/readiness"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// lacksOptional says whether a node waits for an object that may be absent. It is Pending, so that its children stay, but the instance
// does not wait for it.
func (p *Plan) lacksOptional(node *NodePlan) bool {
	if node.Outcome != Pending || node.Waiting == nil || node.Waiting.Missing == "" {
		return false
	}
	awaited := p.Node(node.Waiting.Node)
	return awaited != nil && awaited.traits.MayBeAbsent
}

// describeStaying judges an existing child of such a node by its own status.
func (p *Plan) describeStaying(row *v1alpha1.ComposedResource, node *NodePlan) {
	live := p.observed[row.Key()]
	if live == nil || !p.lacksOptional(node) {
		return
	}
	p.reportReadiness(row, live, readiness.Of(readiness.Input{Object: live, Known: node.knownKind(node.traits)}))
	if row.State == v1alpha1.StateReady {
		row.Message = Truncated(Describe(*row) + " stays as it is, since " + p.Node(node.Waiting.Node).object("") + " does not exist")
	}
}
