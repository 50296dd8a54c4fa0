package engine

import (
	"cmp"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// DataFound says whether the node's children hold data in this instance.
func (n *NodePlan) DataFound() fate.Data { return n.class().Data }

// class is what all children of the node have in common.
func (n *NodePlan) class() fate.Class {
	if n.External {
		return fate.Class{Data: fate.Data{Mark: v1alpha1.DataNone}, Policy: n.DeletionPolicy}
	}
	return fate.Class{Data: cmp.Or(n.data, n.Declared().Data()), Policy: n.DeletionPolicy}
}

func (n *NodePlan) setClass(class fate.Class) { n.data, n.DeletionPolicy = class.Data, class.Policy }

// classifyNode gives a node the class that is known before it is rendered.
func (p *planner) classifyNode(node *NodePlan) {
	if node.External {
		node.setClass(fate.Class{Policy: node.Node.DeletionPolicy})
		return
	}
	key := v1alpha1.ObjectKey{Target: node.Target, GroupResource: node.GVR.GroupResource()}
	node.setClass(fate.Classify(p.safeguards, fate.Child{Key: key, Kind: node.GVK, Resource: node.Declared(), Planned: true})[0])
}

// plannedChild is all that the plan knows about a child that it has rendered.
func (p *planner) plannedChild(node *NodePlan, key v1alpha1.ObjectKey) fate.Child {
	row := p.storedRow(key)
	return fate.Child{
		Key: key, Kind: node.GVK, ID: string(node.ID), Resource: node.Declared(), Planned: true,
		Recorded: fate.InRow(row), HoldsReleased: row.HoldsReleased, Live: p.observed[key],
	}
}

// classifyChildren completes the classes of nodes that depend on objects and on siblings. All nodes must have been visited.
func (p *planner) classifyChildren() {
	if !slices.ContainsFunc(p.nodes, func(node NodePlan) bool { return node.mayShowData() || fate.IsContainer(node.GVR.GroupResource()) }) {
		return // this saves decoding the inventory
	}
	var children []fate.Child
	var nodes []*NodePlan
	for i := range p.nodes {
		for _, child := range p.nodes[i].Children {
			children = append(children, p.plannedChild(&p.nodes[i], child.Key))
			nodes = append(nodes, &p.nodes[i])
		}
	}
	classes := fate.Classify(p.safeguards, append(children, p.unplannedChildren()...)...)
	for first := 0; first < len(nodes); first += len(nodes[first].Children) {
		node := nodes[first]
		node.setClass(fate.Common(node.class(), classes[first:first+len(node.Children)]))
	}
}

// unplannedChildren wait or leave. They still keep their containers. Their order is fixed, so that plans can be repeated.
func (p *planner) unplannedChildren() (children []fate.Child) {
	for key, row := range p.storedRows() {
		if _, isPlanned := p.identities[key]; row.Name != "" && !isPlanned {
			children = append(children, fate.Listed(row, p.naming.program.declaredFor(row), p.observed[key]))
		}
	}
	slices.SortFunc(children, func(a, b fate.Child) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Key.Name, b.Key.Name)) })
	return children
}
