package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// lacksOptional says whether a node waits for an object that may be absent. It is Pending, so that its children stay, but the instance
// does not wait for it.
func (p *Plan) lacksOptional(node *NodePlan) bool {
	if node.Outcome != Pending || node.Waiting == nil || node.Waiting.Missing == "" {
		return false
	}
	awaited := p.Node(node.Waiting.Node)
	return awaited != nil && awaited.Traits.MayBeAbsent
}

// withholdsChildren says whether a node is an absent optional object that the consumer has named, and that children wait for.
func withholdsChildren(plan *Plan, node *NodePlan) bool {
	if !plan.lacksOptional(node) || node.Waiting.Node != node.ID {
		return false
	}
	isWithheld := func(other NodePlan) bool {
		return !other.External && plan.lacksOptional(&other) && other.Waiting.Node == node.ID
	}
	return slices.ContainsFunc(plan.Nodes, isWithheld) && plan.evaluation.IsNamedInSpec(node.ID)
}

// describeStaying judges an existing child of such a node by its own status.
func (p *Plan) describeStaying(row *v1alpha1.ComposedResource, node *NodePlan) {
	live := p.observed[row.Key()]
	if live == nil || !p.lacksOptional(node) {
		return
	}
	p.reportReadiness(row, live, readiness.Of(readiness.Input{Object: live, Known: node.knownKind()}))
	if row.State == v1alpha1.StateReady {
		row.Message = Truncated(Describe(*row) + " stays as it is, since " + p.Node(node.Waiting.Node).object("") + " does not exist")
	}
}

// isStillNamed says whether a node is left out, but the update of a child that had it as optional is still to come. Until then, that child
// may need it. Data is not held back: its cause is stored with the edit.
func (p *Plan) isStillNamed(node *NodePlan) bool {
	if node.Outcome != Ignored || node.showsData() {
		return false
	}
	isOutdated := func(child Child) bool {
		const hash = v1alpha1.AnnotationDesiredHash
		return child.Observed != nil && child.Observed.GetAnnotations()[hash] != child.Object.GetAnnotations()[hash]
	}
	return slices.ContainsFunc(p.Nodes, func(user NodePlan) bool {
		isUpdated := !user.Produced && !user.UpdatePolicy.Replaces()
		return isUpdated && slices.Contains(user.Dispensable, node.ID) && slices.ContainsFunc(user.Children, isOutdated)
	})
}

// absentOfConsumer names the optional objects that the consumer has not created. An operator may wait for one.
func (p *Plan) absentOfConsumer() (reasons []string) {
	for i := range p.Nodes {
		node := &p.Nodes[i]
		if node.External && node.Target == v1alpha1.TargetConsumer && p.lacksOptional(node) {
			reasons = append(reasons, Truncated(p.Explain(node.Waiting)))
		}
	}
	return reasons
}
