package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// FailsByReference says whether a change of an object that the instance only reads may repair an expression.
func (p *Plan) FailsByReference(failure *ExpressionError) bool {
	return p.startError == nil && p.followReferences(p.evaluation.ExpressionInputs(failure.Node, failure.Expression))
}

// IsFromReference says whether such a change may change a field of a node's children.
func (p *Plan) IsFromReference(id v1alpha1.NodeID, path string) bool {
	return p.startError == nil && p.followReferences(p.evaluation.FieldInputs(id, path))
}

// followReferences says whether one of the nodes is external, or depends on an external one.
func (p *Plan) followReferences(ids []v1alpha1.NodeID) bool {
	following := map[v1alpha1.NodeID]bool{}
	follows := func(id v1alpha1.NodeID) bool { return following[id] }
	for i := range p.Nodes {
		node := &p.Nodes[i]
		following[node.ID] = node.External || slices.ContainsFunc(node.DependsOn, follows)
	}
	return slices.ContainsFunc(ids, follows)
}

// IsExcludedWithDependency says whether a node is left out, and it isn't known that its own includeWhen asks for that. It
// is also true of a node that stays, but may have other children since an optional one is left out.
func (p *Plan) IsExcludedWithDependency(id v1alpha1.NodeID) bool {
	switch node := p.Node(id); {
	case node == nil:
		return false
	case p.startError != nil:
		return node.Outcome == Ignored
	case node.Outcome == Ignored:
		return !p.evaluation.ExcludesItself(id)
	default:
		return p.evaluation.IsNamedByExcluded(id)
	}
}
