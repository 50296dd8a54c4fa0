package compose

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// presentBindings are to own all children in the consumer's workspace that nothing keeps, also those that no plan writes. kcp deletes a
// child whose binding was replaced. One without an owner is left behind, since krop's access ends with the binding.
type presentBindings struct {
	owners []metav1.OwnerReference
	// areKnown is false if the bindings were not read. Known owners are empty while a binding waits for its successor.
	areKnown bool
}

func (b presentBindings) areExactly(owners []metav1.OwnerReference) bool {
	isMissing := func(binding metav1.OwnerReference) bool {
		return !slices.ContainsFunc(owners, func(owner metav1.OwnerReference) bool { return owner.UID == binding.UID })
	}
	return len(owners) == len(b.owners) && !slices.ContainsFunc(b.owners, isMissing)
}

func (r Request) goesWithBinding(row v1alpha1.ComposedResource) bool {
	return row.Target == v1alpha1.TargetConsumer && !row.Occupied && !r.outlivesBinding(row.DeletionPolicy)
}

// reowned is a child with the present bindings as its owners; nil if nothing changes.
func (r Request) reowned(row v1alpha1.ComposedResource, child *unstructured.Unstructured, present presentBindings) *unstructured.Unstructured {
	if !present.areKnown || !r.goesWithBinding(row) {
		return nil
	}
	has := bindingsOf(child)
	if present.areExactly(has) || isTerminating(child) || isReleased(child) || isKeptWithoutOwner(child) {
		return nil
	}
	// An instance from a backup cannot know why its child has no owner.
	if len(has) == 0 && (deletion.IsHeld(r.Instance) || r.isOlderThan(child)) {
		return nil
	}
	out := child.DeepCopy()
	out.SetOwnerReferences(append(slices.DeleteFunc(out.GetOwnerReferences(), engine.IsBinding), present.owners...))
	return out
}

// isKeptWithoutOwner says whether no binding owns a child in the consumer's workspace, and its marks say why.
func isKeptWithoutOwner(child *unstructured.Unstructured) bool {
	marks := child.GetAnnotations()
	isProtected := marks[v1alpha1.AnnotationInstanceProtected] == "true"
	policy := v1alpha1.DeletionPolicy(marks[v1alpha1.AnnotationDeletionPolicy])
	return len(bindingsOf(child)) == 0 && (isProtected || policy.Keeps())
}

// remarkedAndReowned puts both changes into one write, since the binding may be deleted between two. It is nil if nothing changes.
func (r Request) remarkedAndReowned(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource, live *unstructured.Unstructured, present presentBindings) *unstructured.Unstructured {
	marked := r.remarked(row, inventory, live)
	return cmp.Or(r.reowned(row, cmp.Or(marked, live), present), marked)
}

// outlivesBinding says whether a child in the consumer's workspace must have no owner, so that kcp doesn't delete it.
func (r Request) outlivesBinding(policy v1alpha1.DeletionPolicy) bool {
	return policy.Keeps() || deletion.IsProtected(r.Instance)
}
