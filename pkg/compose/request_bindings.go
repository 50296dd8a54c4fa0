package compose

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// presentBindings are to own all children in the consumer's workspace that nothing keeps, also those that no plan writes. kcp deletes a
// child whose binding was replaced. One without an owner is left behind, since krop's access ends with the binding.
type presentBindings struct {
	owners []metav1.OwnerReference
	// areKnown is false if the bindings were not read. Known owners are empty while a binding waits for its successor.
	areKnown bool
	// err says why they could not be read.
	err error
}

// ownersOf chooses the bindings that are to own a row's child. live is nil if it doesn't exist. If the bindings can't be read, a child
// keeps its owners. The error then says that it must not be created or lose its safeguard: without an owner, it would be left behind.
func (r Request) ownersOf(row v1alpha1.ComposedResource, live *unstructured.Unstructured, present presentBindings) ([]metav1.OwnerReference, error) {
	switch {
	case !r.goesWithBinding(row):
		return nil, nil
	case present.areKnown:
		return present.owners, nil
	case live == nil, isKeptWithoutOwner(live):
		return nil, present.err
	default:
		return bindingsOf(live), nil
	}
}

func areSameOwners(a, b []metav1.OwnerReference) bool {
	isMissing := func(wanted metav1.OwnerReference) bool {
		return !slices.ContainsFunc(a, func(owner metav1.OwnerReference) bool { return owner.UID == wanted.UID })
	}
	return len(a) == len(b) && !slices.ContainsFunc(b, isMissing)
}

// goesWithBinding says whether kcp may delete a row's child with the consumer's bindings.
func (r Request) goesWithBinding(row v1alpha1.ComposedResource) bool {
	return row.Target == v1alpha1.TargetConsumer && !row.Occupied && !row.DeletionPolicy.Keeps() && !deletion.IsProtected(r.Instance)
}

// withOwners is a child that no plan writes, with the owners that ownersOf chooses; nil if nothing changes.
func (r Request) withOwners(row v1alpha1.ComposedResource, child *unstructured.Unstructured, present presentBindings) *unstructured.Unstructured {
	if row.Target != v1alpha1.TargetConsumer || isTerminating(child) || deletion.IsReleased(child) || isKeptWithoutOwner(child) {
		return nil
	}
	has := bindingsOf(child)
	wanted, err := r.ownersOf(row, child, present)
	if err != nil || areSameOwners(has, wanted) {
		return nil
	}
	// An instance from a backup cannot know why its child has no owner.
	if len(has) == 0 && r.isOutdatedFor(child) {
		return nil
	}
	out := child.DeepCopy()
	out.SetOwnerReferences(append(slices.DeleteFunc(out.GetOwnerReferences(), engine.IsBinding), wanted...))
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
	return cmp.Or(r.withOwners(row, cmp.Or(marked, live), present), marked)
}
