package compose

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// IsNestedInstance says whether an instance is the child of another.
func IsNestedInstance(instance metav1.Object) bool {
	return instance.GetLabels()[v1alpha1.LabelInstanceUID] != ""
}

// rootOf is the key of the outermost instance that an instance is part of; empty if it is not nested.
func rootOf(instance metav1.Object) string {
	marks := instance.GetAnnotations()
	return cmp.Or(marks[v1alpha1.AnnotationRootInstance], marks[v1alpha1.AnnotationInstance])
}

// withLatePolicy marks a nested instance that is already being deleted. It is too late to keep that instance, but its data may still
// exist. The result is nil if nothing changes.
func withLatePolicy(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
	isKeptTooLate := row.Nested && isTerminating(live) && row.DeletionPolicy.Keeps()
	if !isKeptTooLate || fate.Marked(live).Policy.Keeps() {
		return nil
	}
	passed := live.DeepCopy()
	v1alpha1.Annotate(passed, v1alpha1.AnnotationDeletionPolicy, string(row.DeletionPolicy))
	return passed
}

// passedCause is what the parent says of an update of a nested instance. It is empty in the dry runs of the parent's own update. Only the
// outermost instance takes a consent, so there is none for what others change in a nested one.
func (r Request) passedCause() v1alpha1.Cause {
	switch {
	case r.Before == nil, !IsNestedInstance(r.Instance):
		return ""
	case hashOf(r.Before) == hashOf(r.Instance):
		return v1alpha1.CauseNoConsent
	default:
		return v1alpha1.Cause(r.Instance.GetAnnotations()[v1alpha1.AnnotationCause])
	}
}

// causeOfUpdate is CauseInstanceChanged if the update may delete data, given a consent.
func (r Request) causeOfUpdate() v1alpha1.Cause {
	switch passed := r.passedCause(); passed {
	case v1alpha1.CauseRevisionChanged, v1alpha1.CauseReferenceChanged, v1alpha1.CauseNoConsent:
		return passed
	default:
		return v1alpha1.CauseInstanceChanged
	}
}

// isAskedFor says whether somebody has asked for the update itself, with or without a consent.
func (r Request) isAskedFor() bool {
	return r.causeOfUpdate() == v1alpha1.CauseInstanceChanged || r.causeOfUpdate() == v1alpha1.CauseNoConsent
}

// followsParentsRevision says whether a provider's edit has led to the update of a nested instance.
func (r Request) followsParentsRevision() bool {
	return r.passedCause() == v1alpha1.CauseRevisionChanged || r.passedCause() == v1alpha1.CauseDataLossAllowed
}

// consentsFor returns the annotations that an instance passes on to children that may be instances themselves. Their user could not
// set one on a nested instance that is rejected without it.
func (r Request) consentsFor(node *engine.Node) map[string]string {
	if node.Target != v1alpha1.TargetConsumer || node.Origin.Name == "" {
		return nil
	}
	if namespace := r.Instance.GetAnnotations()[v1alpha1.AnnotationTakeBack]; namespace != "" {
		return map[string]string{v1alpha1.AnnotationTakeBack: namespace}
	}
	return nil
}
