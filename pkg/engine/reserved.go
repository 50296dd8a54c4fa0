package engine

import (
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// reservingAtLeast returns the program with the names that the current revision has begun to reserve. Otherwise a consumer could take
// another's name by pinning a revision.
func (p *Program) reservingAtLeast(current *Program) *Program {
	widened := p
	for i := range p.Nodes {
		added := p.reservedOnlyBy(current, &p.Nodes[i])
		if len(added) == 0 {
			continue
		}
		if widened == p {
			widened = new(*p)
			widened.Nodes = slices.Clone(p.Nodes)
		}
		widened.Nodes[i].AlsoReserved = added
	}
	return widened
}

// reservedOnlyBy leaves out the sources of the names, which describe another template.
func (p *Program) reservedOnlyBy(current *Program, node *Node) (added []knownkinds.Reserved) {
	successor := current.NodeOf(string(node.ID), node.GVR.GroupResource())
	if node.External || successor == nil || successor.Target != node.Target {
		return nil
	}
	for _, reserved := range successor.Reserved {
		if !slices.ContainsFunc(node.Reserved, reserved.HasFieldsOf) {
			added = append(added, knownkinds.Reserved{Rule: reserved.Rule})
		}
	}
	return added
}

// mayRenameData says whether the edit itself may give a resource's children other outside names. A change that arrives through a
// dependency is found when an instance moves, so that a correction of that dependency needs no plan of each instance.
func (r reads) mayRenameData(was, is *v1alpha1.Resource) bool {
	var before, after unstructured.Unstructured
	_ = json.Unmarshal(was.Template.Raw, &before.Object) // both have compiled
	_ = json.Unmarshal(is.Template.Raw, &after.Object)
	r.changed, r.sameNames = false, map[v1alpha1.NodeID]bool{}
	return slices.ContainsFunc(identityFields(r.after.node(v1alpha1.NodeID(is.ID))), func(field knownkinds.Path) bool {
		text := field.Written(&after)
		return text != field.Written(&before) || r.mayDiffer(text)
	})
}

// identityFields decide which data the children of a node have. The node may be nil.
func identityFields(node *Node) (fields []knownkinds.Path) {
	if node == nil {
		return nil
	}
	for _, rule := range node.DataNames {
		fields = append(fields, rule.IdentityFields()...)
	}
	if node.Identity != nil {
		fields = append(fields, node.Identity.Fields...)
	}
	return fields
}
