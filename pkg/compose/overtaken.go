package compose

import (
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// errOvertaken says that a child has changed between each read and krop's write. Nothing is wrong with it: a Deployment's controller
// writes its status many times a second during a rollout. The child is pending, and a request can be repeated.
var errOvertaken = errors.New("it changes too often to be written now")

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
	if a.found == nil || !errors.As(a.err, &answer) || reasonOfAnswer(answer.Status()) != v1alpha1.ReasonNestedBlocked {
		return false
	}
	return (a.child.Observed == nil) == (a.found.object == nil) && !a.isOvertaken()
}
