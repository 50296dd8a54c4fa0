package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Access is what consumers may do with the children of a node.
type Access struct {
	Exec, Run bool
	// Ports is empty unless the node exposes portforward.
	Ports []int32
}

// Exposes says whether the resource has this word in expose.
func (n *Node) Exposes(what v1alpha1.Exposure) bool {
	switch what {
	case v1alpha1.ExposeMessages:
		return n.ExposesMessages
	case v1alpha1.ExposeLogs:
		return n.ExposesLogs
	case v1alpha1.ExposePortForward:
		return len(n.Access.Ports) > 0
	case v1alpha1.ExposeExec:
		return n.Access.Exec
	case v1alpha1.ExposeRun:
		return n.Access.Run
	default:
		return false
	}
}

// exposingAtMost returns the program without the messages and logs that the current revision no longer exposes. Otherwise consumers
// could get them back by pinning a revision.
func (p *Program) exposingAtMost(current *Program) *Program {
	keepsMessages := func(node Node) bool {
		return node.ExposesMessages && slices.ContainsFunc(current.Nodes, func(now Node) bool { return now.ID == node.ID && now.ExposesMessages })
	}
	keepsLogs := func(node Node) bool {
		return node.ExposesLogs && slices.ContainsFunc(current.Nodes, func(now Node) bool { return now.ID == node.ID && now.ExposesLogs })
	}
	isWithdrawn := func(node Node) bool {
		return node.ExposesMessages != keepsMessages(node) || node.ExposesLogs != keepsLogs(node)
	}
	if !slices.ContainsFunc(p.Nodes, isWithdrawn) {
		return p
	}
	narrowed := *p
	narrowed.Nodes = slices.Clone(p.Nodes)
	for i, node := range p.Nodes {
		narrowed.Nodes[i].ExposesMessages, narrowed.Nodes[i].ExposesLogs = keepsMessages(node), keepsLogs(node)
	}
	return &narrowed
}
