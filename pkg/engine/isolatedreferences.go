package engine

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// isolateReferences puts the consumer's own namespaces in place of those that it has written into references. A reference that the
// existing child has as it is written stays: a running workload may depend on it. A new child never gets one like that.
func (p *planner) isolateReferences(node *NodePlan, key v1alpha1.ObjectKey, object *unstructured.Unstructured) error {
	if node.Produced {
		return nil
	}
	present := p.evaluation.NamespacesIn(node.ID, p.existing(key))
	for _, reference := range p.evaluation.NamespacesIn(node.ID, object) {
		written := reference.Namespace()
		if slices.ContainsFunc(present, reference.IsSame) {
			continue
		}
		if len(validation.IsDNS1123Label(written)) > 0 {
			return &ExpressionError{Node: node.ID, Fields: []string{reference.At.String()}, Message: Truncated(fmt.Sprintf("%q is not the name of a namespace", written))}
		}
		own := p.naming.onHost(written)
		reference.SetNamespace(own)
		if len(reference.At) > 1 && reference.At[1] == composite.ConnectionField && IsIsolatedNamespace(own) {
			p.written = append(p.written, own)
		}
	}
	return nil
}

// existing is the child, or the object that it is about to take; nil if there is neither.
func (p *planner) existing(key v1alpha1.ObjectKey) *unstructured.Unstructured {
	for _, adoption := range p.adoptions {
		if adoption.Child == key && p.observed[key] == nil {
			return adoption.Object
		}
	}
	return p.observed[key]
}
