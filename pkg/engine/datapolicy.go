package engine

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// DataPolicies are what an instance may choose for its children that hold data, the default first.
func (p *Program) DataPolicies() []v1alpha1.DeletionPolicy {
	policy := v1alpha1.DataPolicy{}
	if p.DataPolicy != nil {
		policy = *p.DataPolicy
	}
	standard := cmp.Or(policy.Default, v1alpha1.DeletionDelete)
	others := slices.DeleteFunc(slices.Clone(policy.Allowed), func(other v1alpha1.DeletionPolicy) bool { return other == standard })
	return append([]v1alpha1.DeletionPolicy{standard}, others...)
}

// MayKeep says whether a node's children may be ones that stay when their instance is deleted.
//
// Deprecated: It misses data that is only recognised on a plane. Use the DeletionPolicy in a plan.
func (p *Program) MayKeep(node *Node) bool {
	return node.DeletionPolicy.Keeps() || (HoldsData(node) || node.mayShowData()) && slices.ContainsFunc(p.DataPolicies(), v1alpha1.DeletionPolicy.Keeps)
}

// deletionPolicy is what happens to a node's children when the instance no longer needs them. What an instance has chosen counts even if
// the blueprint doesn't allow it any more: nobody may lose data because of that.
func (p *Program) deletionPolicy(node *Node, instance *unstructured.Unstructured) v1alpha1.DeletionPolicy {
	if node.DeletionPolicy.Keeps() || !HoldsData(node) {
		return node.DeletionPolicy
	}
	return p.DataPolicyOf(instance)
}

// DataPolicyOf is what happens to the instance's children that hold data.
func (p *Program) DataPolicyOf(instance *unstructured.Unstructured) v1alpha1.DeletionPolicy {
	if chosen := v1alpha1.DeletionPolicy(instance.GetAnnotations()[v1alpha1.AnnotationDataPolicy]); chosen == v1alpha1.DeletionDelete || chosen.Keeps() {
		return chosen
	}
	return p.DataPolicies()[0]
}

var namespaces = schema.GroupResource{Resource: "namespaces"}

var definitions = schema.GroupResource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"}

// Containers are the objects that take an object along when they are deleted: its namespace, and the definition of its kind.
func Containers(key v1alpha1.ObjectKey) []v1alpha1.ObjectKey {
	return []v1alpha1.ObjectKey{
		{Target: key.Target, GroupResource: namespaces, Name: key.Namespace},
		{Target: key.Target, GroupResource: definitions, Name: key.GroupResource.String()},
	}
}

// IsContainer says whether an object can be one of the Containers of another.
func IsContainer(key v1alpha1.ObjectKey) bool {
	return key.GroupResource == namespaces || key.GroupResource == definitions
}

// keptContainers have the policy of a child in them.
type keptContainers map[v1alpha1.ObjectKey]v1alpha1.DeletionPolicy

func (k keptContainers) add(child v1alpha1.ObjectKey, policy v1alpha1.DeletionPolicy) {
	for _, container := range Containers(child) {
		k[container] = policy
	}
}

// keepNamespaces keeps the Containers of children that are kept: these would be deleted with them.
func (p *Plan) keepNamespaces() {
	kept := keptContainers{}
	for i := range p.Nodes {
		for _, child := range p.Nodes[i].Children {
			if p.Nodes[i].DeletionPolicy.Keeps() {
				kept.add(child.Key, p.Nodes[i].DeletionPolicy)
			}
		}
	}
	for i := range p.Nodes {
		for _, child := range p.Nodes[i].Children {
			if policy, is := kept[child.Key]; is && !p.Nodes[i].DeletionPolicy.Keeps() {
				p.Nodes[i].DeletionPolicy = policy
			}
		}
	}
}

// ChooseDataPolicy brings the inventory of an instance up to date whose annotation for it has changed. So the choice counts as soon as it
// is stored, even if the instance is deleted next.
func (p *Program) ChooseDataPolicy(instance *unstructured.Unstructured) error {
	composition, err := CompositionOf(instance)
	if err != nil || len(composition.Resources) == 0 {
		return err
	}
	p.ReviewData(instance, composition.Resources, nil)
	kept := keptContainers{}
	for i := range composition.Resources {
		row := &composition.Resources[i]
		if node := p.node(v1alpha1.NodeID(row.ID)); node != nil && row.Key().GroupResource == node.GVR.GroupResource() {
			row.DeletionPolicy = p.deletionPolicy(node, instance)
			if row.HoldsData == v1alpha1.DataHeld && !row.DeletionPolicy.Keeps() { // the row may know more than the node
				row.DeletionPolicy = p.DataPolicyOf(instance)
			}
		} else if row.HoldsData != v1alpha1.DataNone && !row.DeletionPolicy.Keeps() { // an orphan of an earlier revision
			row.DeletionPolicy = p.DataPolicyOf(instance)
		}
		if row.DeletionPolicy.Keeps() {
			kept.add(row.Key(), row.DeletionPolicy)
		}
	}
	for i := range composition.Resources {
		row := &composition.Resources[i]
		if policy, is := kept[row.Key()]; is && !row.DeletionPolicy.Keeps() {
			row.DeletionPolicy = policy
		}
	}
	return SetComposition(instance, composition)
}

func (p *Program) node(id v1alpha1.NodeID) *Node {
	id = p.CurrentID(id) // a row keeps its id until the renamed node can be rendered
	for i := range p.Nodes {
		if p.Nodes[i].ID == id {
			return &p.Nodes[i]
		}
	}
	return nil
}
