package claimscope

import (
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// kcp grants the verbs that both the export and the binding name, so "*" does not match "get". A binding of v1alpha1 has no other
// verb. Exports must not ask for "*" where they only read: a WorkspaceType would accept that.

const causeWildcard metav1.CauseType = "WildcardNotClaimed"

// WildcardAdvice is for a consumer whose binding has the verb "*" on a claim that lacks it.
const WildcardAdvice = `the APIBinding accepts this claim with the verb "*", for which kcp grants nothing; krop bind corrects that`

// BlameWildcard adds that cause to a Status of kcp. It returns other errors unchanged.
func BlameWildcard(denial error) error {
	var answer apierrors.APIStatus
	if !errors.As(denial, &answer) {
		return denial
	}
	original := answer.Status()
	status := original.DeepCopy()
	if status.Details == nil {
		status.Details = &metav1.StatusDetails{}
	}
	status.Message += ": " + WildcardAdvice
	status.Details.Causes = append(status.Details.Causes, metav1.StatusCause{Type: causeWildcard})
	return &apierrors.StatusError{ErrStatus: *status}
}

// BlamesWildcard recognises the result of BlameWildcard.
func BlamesWildcard(err error) bool { return apierrors.HasStatusCause(err, causeWildcard) }
