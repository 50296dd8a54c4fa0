package engine

import (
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
		keys.Insert(v1alpha1.ObjectKey{Target: node.Target, GroupResource: node.GVR.GroupResource(), Namespace: name.Namespace, Name: name.Name})
	}
	return keys
}
