package engine

import (
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Exclusions is an Evaluation that knows why a node is left out.
type Exclusions interface {
	// ExcludesItself says whether one of the node's own includeWhen is false.
	ExcludesItself(id v1alpha1.NodeID) bool
}

// IsExcludedWithDependency says whether a node is left out, and it isn't known that its own includeWhen asks for that.
func (p *Plan) IsExcludedWithDependency(id v1alpha1.NodeID) bool {
	node := p.Node(id)
	if node == nil || node.Outcome != Ignored {
		return false
	}
	exclusions, knows := p.evaluation.(Exclusions)
	return !knows || !exclusions.ExcludesItself(id)
}
