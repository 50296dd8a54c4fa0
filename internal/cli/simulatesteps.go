package cli

import (
	"context"
	"maps"
	"slices"

	"go.opendefense.cloud/krop/pkg/engine"
)

func isLastStep(node *engine.Node) bool { return node.BeforeDeletion > 0 }

// runLastSteps plans the deletion of an instance whose children are as a finished run has left them. It is nil for a blueprint without
// beforeDeletion.
func (s *simulation) runLastSteps(ctx context.Context, living *engine.Plan) (*engine.Plan, error) {
	if !slices.ContainsFunc(living.Nodes, func(node engine.NodePlan) bool { return isLastStep(node.Node) }) {
		return nil, nil
	}
	deletion := *s
	deletion.instance, deletion.observed, deletion.functions = s.instance.DeepCopy(), maps.Clone(s.observed), nil
	deletion.instance.SetDeletionTimestamp(new(s.instance.GetCreationTimestamp()))
	deletion.inventory = engine.Rows(living, nil)
	return deletion.run(ctx)
}

// nodes are those of the plan, with the resources that have beforeDeletion as a deletion would plan them.
func (r rendered) nodes() []engine.NodePlan {
	nodes := slices.Clone(r.plan.Nodes)
	for i := range nodes {
		if r.deletion != nil && isLastStep(nodes[i].Node) {
			nodes[i] = r.deletion.Nodes[i]
		}
	}
	return nodes
}
