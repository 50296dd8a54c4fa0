package engine

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// dataKinds hold data wherever they are.
var dataKinds = map[schema.GroupResource]bool{
	{Resource: "persistentvolumeclaims"}:      true,
	{Resource: "persistentvolumes"}:           true,
	{Group: "apps", Resource: "statefulsets"}: true,
	namespaces:  true, // others' objects go with these two
	definitions: true,
}

// HoldsData says whether a node's children hold data that is lost if they are deleted: what the author says or, if nothing is
// said, whether they are of a kind that usually does. Kinds that come from an APIExport count, since they may be instances of
// another blueprint with a volume of their own.
func HoldsData(node *Node) bool { return DataMarkOf(node) != v1alpha1.DataNone }

// DataMarkOf is HoldsData, and also says whether that is only assumed.
func DataMarkOf(node *Node) v1alpha1.DataMark {
	switch {
	case node.External, node.Data != nil && !*node.Data:
		return v1alpha1.DataNone
	case node.Data != nil, node.Stateful, dataKinds[node.GVR.GroupResource()]:
		return v1alpha1.DataHeld
	case node.Origin.Name != "":
		return v1alpha1.DataAssumed
	default:
		return v1alpha1.DataNone
	}
}

// CompleteRows says in rows of an earlier release whether their children hold data. The rows must be of the program's revision.
func (p *Program) CompleteRows(rows []v1alpha1.ComposedResource) {
	for i := range rows {
		row := &rows[i]
		if row.HoldsData != "" || row.Name == "" {
			continue
		}
		if node := p.node(v1alpha1.NodeID(row.ID)); node != nil && !node.External && node.GVR.GroupResource() == row.Key().GroupResource {
			row.HoldsData = DataMarkOf(node)
		}
	}
}
