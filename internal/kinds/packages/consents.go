package packages

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// consentsOfWrite are those that a request adds, by annotation. They count for its own revision. old is nil for a create.
func consentsOfWrite(p *v1alpha1.Package, old *unstructured.Unstructured) map[string]string {
	write, given := consent.Write{After: p.Annotations}, map[string]string{}
	if old != nil {
		write.Before = old.GetAnnotations()
	}
	for _, subject := range consent.Subjects {
		if added := write.Added(subject); len(added) > 0 {
			given[subject.Key] = consent.Join(added)
		}
	}
	return given
}

// consentsOf are the annotations for each write of a blueprint, which stores none of them: the consents of the current revision, and the
// Package's values that are tied to one change. A blueprint gets none from the publisher.
func consentsOf(p *v1alpha1.Package) map[string]string {
	given := map[string]string{}
	for _, subject := range consent.Subjects {
		values := slices.DeleteFunc(consent.Split(p.Annotations[subject.Key]), func(value string) bool { return !consent.IsTied(value) })
		if current := p.Status.Current(); current != nil {
			values = append(values, consent.Split(current.Consents[subject.Key])...)
		}
		if subject == consent.Breaking { // a blueprint rejects other words
			values = slices.DeleteFunc(values, func(value string) bool { return consent.Word(value) != consent.Yes })
		}
		if len(values) > 0 {
			given[subject.OnceKey] = consent.Join(values)
		}
	}
	return given
}

func isConsent(cause metav1.StatusCause) bool {
	return slices.ContainsFunc(consent.Subjects, func(subject consent.Subject) bool { return cause.Field == subject.Field().String() })
}

// needsConsent says whether an edit is rejected for what it does to existing instances.
func needsConsent(rejection error) bool { return slices.ContainsFunc(causesOf(rejection), isConsent) }
