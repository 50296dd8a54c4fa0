package compose

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/internal/api/composite"
	"go.opendefense.cloud/krop/pkg/engine"
)

// readerOf is the request with whose claims a node reads. The Secret of a nested instance is read through that one's export, which has
// the same provider. So the parent needs no claim on all of the consumer's Secrets.
func (s *scope) readerOf(node *engine.NodePlan) Request {
	request := s.request
	if node.Origin.Name != "" && node.GVR.GroupResource() == corev1.Resource("secrets") {
		request.Program = &engine.Program{Export: node.Origin}
	}
	return request
}

// getsDetails says whether a program's functions may see connection details.
func getsDetails(program *engine.Program) bool {
	return program.Pipeline != nil && program.Pipeline.Composite != nil && slices.ContainsFunc(program.Nodes, func(node engine.Node) bool {
		return node.Produced && composite.MayHaveDetails(program.Pipeline.Schemas[node.GVK])
	})
}
