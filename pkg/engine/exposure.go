package engine

import "slices"

// exposingAtMost returns the program without the messages that the current revision no longer exposes. Otherwise consumers could get
// them back by pinning a revision.
func (p *Program) exposingAtMost(current *Program) *Program {
	isWithdrawn := func(node Node) bool {
		return node.ExposesMessages && !slices.ContainsFunc(current.Nodes, func(now Node) bool { return now.ID == node.ID && now.ExposesMessages })
	}
	if !slices.ContainsFunc(p.Nodes, isWithdrawn) {
		return p
	}
	narrowed := *p
	narrowed.Nodes = slices.Clone(p.Nodes)
	for i, node := range p.Nodes {
		narrowed.Nodes[i].ExposesMessages = node.ExposesMessages && !isWithdrawn(node)
	}
	return &narrowed
}
