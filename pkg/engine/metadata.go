package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// applySetPrefix begins the marks by which kubectl apply --prune finds what to delete. A template may copy them from the instance.
const applySetPrefix = "applyset.kubernetes.io/"

// cleanMetadata removes from a rendered object what would let others delete it when nobody has asked for that.
func (p *planner) cleanMetadata(node *NodePlan, key v1alpha1.ObjectKey, object *unstructured.Unstructured) error {
	metadata, _ := object.Object["metadata"].(map[string]any)
	for _, field := range []string{"labels", "annotations"} {
		marks, _ := metadata[field].(map[string]any)
		maps.DeleteFunc(marks, func(key string, _ any) bool { return strings.HasPrefix(key, applySetPrefix) })
	}
	if metadata["ownerReferences"] == nil {
		return nil
	}
	var kept []metav1.OwnerReference
	for _, owner := range object.GetOwnerReferences() {
		keeps, err := p.keepsOwner(node, key, owner)
		if err != nil {
			return err
		}
		if keeps {
			kept = append(kept, owner)
		}
	}
	object.SetOwnerReferences(kept)
	return nil
}

// keepsOwner says whether to write an owner reference. A garbage collector deletes an object whose owner it can't find.
func (p *planner) keepsOwner(node *NodePlan, child v1alpha1.ObjectKey, owner metav1.OwnerReference) (bool, error) {
	instance := p.naming.instance
	isSame := func(other metav1.OwnerReference) bool { return other.UID == owner.UID }
	switch from, found := p.withUID(owner.UID); {
	case owner.UID == instance.GetUID(), owner.UID == "" && owner.Kind == instance.GetKind(), IsBinding(owner),
		found == nil && slices.ContainsFunc(instance.GetOwnerReferences(), isSame):
		return false, nil
	case found == nil:
		return !node.class().ForObject(p.observed[child], false).Borrowed, nil
	case from.Target != child.Target || found.GetNamespace() != "" && found.GetNamespace() != child.Namespace:
		return false, fmt.Errorf("its owner, resource %q, is on another plane or in another namespace", from.ID)
	case found.GetName() != owner.Name || found.GetKind() != owner.Kind:
		return false, fmt.Errorf("an owner reference has the UID of resource %q, but not its kind and name: use ${%s.metadata.name}", from.ID, from.ID)
	case node.UpdatePolicy.Replaces(): // it must not change for a finalizer
		return node.MayBeOwnedBy(from.Node), nil
	default:
		return node.MayBeOwnedBy(from.Node) && fate.Classify(p.safeguards, p.plannedChild(node, child))[0].MayHaveOwner(), nil
	}
}

// MayBeOwnedBy says whether the children may go together with an object of another node. Whether data goes is for krop's rule to
// decide, and not a side effect of deleting another object.
func (n *Node) MayBeOwnedBy(owner *Node) bool {
	outlives := n.showsData() || n.DeletionPolicy.Keeps() || fate.IsContainer(n.GVR.GroupResource())
	return !outlives && owner.UpdatePolicy != v1alpha1.UpdateRunOnce
}

// withUID finds an object among those of the nodes that were visited.
func (p *planner) withUID(uid types.UID) (*NodePlan, *unstructured.Unstructured) {
	has := func(object *unstructured.Unstructured) bool {
		return object != nil && uid != "" && object.GetUID() == uid
	}
	for i := range p.nodes {
		node := &p.nodes[i]
		if at := slices.IndexFunc(node.Found, has); at >= 0 {
			return node, node.Found[at]
		}
		if at := slices.IndexFunc(node.Children, func(child Child) bool { return has(child.Observed) }); at >= 0 {
			return node, node.Children[at].Observed
		}
	}
	return nil, nil
}
