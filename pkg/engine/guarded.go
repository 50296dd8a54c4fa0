package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// listGuarded sets GuardedSecrets after all nodes were visited. An operator writes a Secret as soon as a child names it, which may be
// long before the reference to it can be rendered, and also if the reference is left out.
func (p *planner) listGuarded() {
	for i := range p.nodes {
		node := &p.nodes[i]
		if !node.Guarded || node.Target == v1alpha1.TargetHost && p.hostError != nil {
			continue
		}
		if node.Reference != nil {
			node.guard(node.Reference.Namespace, node.Reference.Name)
		}
		if name, err := p.evaluation.Expected(node.ID); err == nil {
			node.guard(name.Namespace, name.Name)
		}
	}
}

// guard ignores names that no Secret can have.
func (n *NodePlan) guard(namespace, name string) {
	key := v1alpha1.ObjectKey{Target: n.Target, GroupResource: n.GVR.GroupResource(), Namespace: namespace, Name: name}
	if len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Subdomain(name)) == 0 && !slices.Contains(n.GuardedSecrets, key) {
		n.GuardedSecrets = append(n.GuardedSecrets, key)
	}
}
