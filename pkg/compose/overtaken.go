package compose

import (
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// isOvertaken says whether the write has failed because the child was no longer as krop had read it.
func (a attempt) isOvertaken() bool {
	if !apierrors.IsConflict(a.err) || a.child.Observed == nil || a.found == nil || a.found.object == nil {
		return false
	}
	return a.found.object.GetResourceVersion() != a.child.Observed.GetResourceVersion()
}

// isBlockedBelow says whether a nested instance was rejected because of other objects, and is still as krop had read it. Another attempt
// would get the same answer, and each level of nesting would multiply the attempts.
func (a attempt) isBlockedBelow() bool {
	var answer apierrors.APIStatus
	if a.found == nil || !errors.As(a.err, &answer) || rejection.ReasonOfAnswer(answer.Status()) != v1alpha1.ReasonNestedBlocked {
		return false
	}
	return (a.child.Observed == nil) == (a.found.object == nil) && !a.isOvertaken()
}
