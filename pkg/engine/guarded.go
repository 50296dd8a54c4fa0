package engine

import (
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/internal/optional"
)

// listGuarded sets GuardedSecrets after all nodes were visited. An operator writes a Secret as soon as a child names it, which may be
// long before the reference to it can be rendered, and also if the reference is left out.
func (p *planner) listGuarded() {
	for i := range p.nodes {
		node := &p.nodes[i]
		if !node.Guarded || node.Target == v1alpha1.TargetHost && p.hostError != nil {
			continue
		}
		evaluation, can := p.evaluation.(optional.Expecting)
		if node.Reference != nil && !can {
			node.Reference = nil // so that it is never read
			node.decide(errors.New("the name of this Secret can't be reserved"))
		}
		if node.Reference != nil {
			node.guard(node.Reference.Namespace, node.Reference.Name)
		}
		if can {
			if name, err := evaluation.Expected(node.ID); err == nil {
				node.guard(name.Namespace, name.Name)
			}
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
