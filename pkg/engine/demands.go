package engine

import (
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// DemandFor says whether the plan has a row's child. Unlike Demands, it also decides about a node that waits, if its includeWhen, its
// forEach and its names don't.
func (p *Plan) DemandFor(row v1alpha1.ComposedResource) fate.Demand {
	if p.wanted == nil {
		p.wanted, p.awaited = wantedKeys(p), map[v1alpha1.NodeID]sets.Set[v1alpha1.ObjectKey]{}
	}
	node := writer(p, row)
	switch {
	case p.wanted[row.Key()]:
		return fate.Wanted
	case node == nil, node.Outcome == Ignored:
		return fate.Dropped
	case p.incomplete[node.ID]: // functions leave objects out while they wait for others
		return fate.Undecided
	case !node.undecided():
		return fate.Dropped
	}
	keys, isKnown := p.awaited[node.ID]
	if !isKnown {
		keys = p.awaitedKeys(node)
		p.awaited[node.ID] = keys
	}
	switch {
	case keys == nil:
		return fate.Undecided
	case keys.Has(row.Key()):
		return fate.Wanted
	default:
		return fate.Dropped
	}
}

// awaitedKeys are the children that a Pending node is going to have; nil if that isn't known.
func (p *Plan) awaitedKeys(node *NodePlan) sets.Set[v1alpha1.ObjectKey] {
	if node.Produced || node.Outcome != Pending {
		return nil
	}
	names, err := p.evaluation.Names(node.ID)
	if err != nil {
		return nil
	}
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, name := range names {
		keys.Insert(node.keyOf(name))
	}
	return keys
}

func (n *Node) keyOf(name types.NamespacedName) v1alpha1.ObjectKey {
	return v1alpha1.ObjectKey{Target: n.Target, GroupResource: n.GVR.GroupResource(), Namespace: name.Namespace, Name: name.Name}
}

// isRemovedMember says whether a list that waits has lost a row's child. It is false if that may only have got another name, under which
// it does not exist yet. A member that keeps its name speaks against that, but is no proof for data.
func (p *Plan) isRemovedMember(node *NodePlan, row v1alpha1.ComposedResource) bool {
	if p.lacksOptional(node) || p.DemandFor(row) != fate.Dropped {
		return false
	}
	members, existing := p.awaited[node.ID], 0
	for key := range members {
		if p.observed[key] != nil {
			existing++
		}
	}
	return existing == len(members) || (existing > 0 && row.HoldsData == v1alpha1.DataNone)
}
