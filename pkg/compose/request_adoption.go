package compose

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// An object on the shared host may be the administrator's, so its adoption needs its consent. Stored instances can have children that
// were adopted without one. They only borrow those.

func (r Request) hasConsentOf(object *unstructured.Unstructured) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationAdoptableBy] == r.Program.Export.String()
}

// consent is the annotation as an administrator passes it to kubectl.
func (r Request) consent() string {
	return v1alpha1.AnnotationAdoptableBy + "=" + r.Program.Export.String()
}

// isOnSharedHost is false for isolated namespaces and their content, which belong to one consumer of one provider.
func (r Request) isOnSharedHost(key v1alpha1.ObjectKey) bool {
	namespace := key.Namespace
	if key.GroupResource == namespaces {
		namespace = key.Name
	}
	return key.Target == v1alpha1.TargetHost && r.hostKey().Name == "" && !engine.IsIsolatedNamespace(namespace)
}

// borrows says whether an existing object is borrowed once the attempt has written it. The inventory plays no part, so that the mark
// outlasts a crash and a restore, and comes back after kubectl replace has removed all marks.
func (r Request) borrows(a attempt, live *unstructured.Unstructured) bool {
	marks, key := live.GetAnnotations(), r.instanceKey().String()
	switch {
	case r.hasConsentOf(live):
		return false
	case fate.IsBorrowed(live):
		return true
	case engine.Marked(live), marks[v1alpha1.AnnotationInstance] == key: // it is a child already
		return false
	case marks[v1alpha1.AnnotationReleasedBy] == key: // a former child, or krop migrate has handed it over
		return false
	default:
		return a.node.ConflictPolicy == v1alpha1.ConflictAdopt && r.isOnSharedHost(a.child.Key)
	}
}

// withBorrowedMark is the attempt's child as it is applied to an existing object.
func (r Request) withBorrowedMark(a attempt, live *unstructured.Unstructured) *unstructured.Unstructured {
	if !r.borrows(a, live) {
		return a.child.Object
	}
	marked := a.child.Object.DeepCopy()
	v1alpha1.Annotate(marked, v1alpha1.AnnotationBorrowed, "true")
	marked.SetOwnerReferences(nil) // a garbage collector would delete it with them
	return marked
}

// endsBorrowing says whether an object has consented since it was adopted.
func (r Request) endsBorrowing(live *unstructured.Unstructured) bool {
	return fate.IsBorrowed(live) && r.hasConsentOf(live)
}
