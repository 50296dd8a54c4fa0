package engine

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// pkg/engine/fate has the rules about data. This file asks it about nodes, classes.go about plans, and datapolicy.go about rows.

// Declared is what the blueprint says about the fate of a node's children. It is nil for a nil node.
func (n *Node) Declared() *fate.Resource {
	if n == nil {
		return nil
	}
	return &fate.Resource{
		GroupResource: n.GVR.GroupResource(), HoldsData: n.Data, Policy: n.DeletionPolicy,
		Stateful: n.Stateful, Stateless: n.Stateless, Exported: n.Origin.Name != "", Replaceable: n.UpdatePolicy.Replaces(),
	}
}

// HoldsData says whether a node's children hold data that is lost if they are deleted: what the author says or, if nothing is
// said, whether they are of a kind that may.
func HoldsData(node *Node) bool { return DataMarkOf(node) != v1alpha1.DataNone }

// DataMarkOf is HoldsData, and also says whether that is only assumed.
func DataMarkOf(node *Node) v1alpha1.DataMark {
	if node.External {
		return v1alpha1.DataNone
	}
	return node.Declared().Data().Mark
}

// showsData is HoldsData, but not for a custom resource of which nothing is known.
func (n *Node) showsData() bool { return HoldsData(n) && !n.Declared().IsUnknown() }

// mayShowData says whether objects of the node can hold data although the blueprint doesn't show it.
func (n *Node) mayShowData() bool { return !n.External && n.Declared().Data().IsOpen() }

// NodeOf returns the node that writes children with this id and resource; nil if there is none.
func (p *Program) NodeOf(id string, resource schema.GroupResource) *Node {
	if node := p.node(v1alpha1.NodeID(id)); node != nil && !node.External && node.GVR.GroupResource() == resource {
		return node
	}
	return nil
}

// declaredFor is nil if no node writes the row's child.
func (p *Program) declaredFor(row v1alpha1.ComposedResource) *fate.Resource {
	return p.NodeOf(row.ID, row.Key().GroupResource).Declared()
}
