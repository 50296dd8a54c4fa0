package engine

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// internal/deletion/fate has the rules about data. This file asks it about nodes, classes.go about plans, and datapolicy.go about rows.

// Declared is what the blueprint says about the fate of a node's children. It is nil for a nil node.
func (n *Node) Declared() *fate.Resource {
	if n == nil {
		return nil
	}
	return &fate.Resource{
		GroupResource: n.GVR.GroupResource(), HoldsData: n.Data, Policy: n.DeletionPolicy,
		Stateful: n.Stateful, Exported: n.Origin.Name != "", Replaceable: n.UpdatePolicy.Replaces(),
	}
}

// HoldsData says whether a node's children hold data that is lost if they are deleted: what the author says or, if nothing is
// said, whether they are of a kind that usually does. Kinds that come from an APIExport count, since they may be instances of
// another blueprint with a volume of their own.
func HoldsData(node *Node) bool { return DataMarkOf(node) != v1alpha1.DataNone }

// DataMarkOf is HoldsData, and also says whether that is only assumed.
func DataMarkOf(node *Node) v1alpha1.DataMark {
	if node.External {
		return v1alpha1.DataNone
	}
	return node.Declared().Data().Mark
}

// mayShowData says whether objects of the node can hold data although the blueprint doesn't show it.
func (n *Node) mayShowData() bool { return !n.External && n.Declared().Data().IsOpen() }

// IsCustom says whether an API group is none of Kubernetes' own.
func IsCustom(group string) bool { return fate.IsCustom(group) }

// Containers are the objects that take an object along when they are deleted: its namespace, and the definition of its kind.
func Containers(key v1alpha1.ObjectKey) []v1alpha1.ObjectKey { return fate.Containers(key) }

// IsContainer says whether an object can be one of the Containers of another.
func IsContainer(key v1alpha1.ObjectKey) bool { return fate.IsContainer(key.GroupResource) }

// DataFinding says whether a child holds data, and how krop knows.
type DataFinding struct {
	Mark  v1alpha1.DataMark
	Basis v1alpha1.DataBasis
}

// DataInRow is what the inventory says of a child.
func DataInRow(row v1alpha1.ComposedResource) DataFinding { return DataFinding(fate.InRow(row).Data) }

// IsOpen says whether a look at the object may still find data.
func (d DataFinding) IsOpen() bool { return fate.Data(d).IsOpen() }

// Reviewed checks a stored finding again before a deletion. It never finds less data. The "no data" of an earlier release only stands if the
// node confirms it. node and live may be nil.
func (d DataFinding) Reviewed(resource schema.GroupResource, node *Node, live *unstructured.Unstructured) DataFinding {
	child := fate.Child{Key: v1alpha1.ObjectKey{GroupResource: resource}, Resource: node.Declared(), Recorded: fate.Class{Data: fate.Data(d)}, Live: live}
	return DataFinding(child.Class().Data)
}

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
