package rejection

import (
	"cmp"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// ErrNameReserved says that another request is about to create an object of the child's name.
var ErrNameReserved = errors.New("another request is about to create an object of this name")

// ErrNameOfSetup says that a child has the name of an object that each isolated namespace gets.
var ErrNameOfSetup = errors.New("the provider reserves this name for an object of the namespace: use another name")

// ErrOvertaken says that a child has changed between each read and krop's write. Nothing is wrong with it: a Deployment's controller
// writes its status many times a second during a rollout. The child is pending, and a request can be repeated.
var ErrOvertaken = errors.New("it changes too often to be written now")

// ErrOthersClaims names neither the claims nor their instance, which may be another tenant's.
var ErrOthersClaims = errors.New("it would use the volumes of another instance's StatefulSet of this name: use another name, or ask the provider to delete these orphans")

// isInheritance says whether a child would get the data of another instance, or of an earlier namespace.
func isInheritance(err error) bool {
	return errors.Is(err, ErrOthersClaims) || errors.As(err, new(deletion.OtherNamespace))
}

// Irreplaceable says why the rule keeps a child that would have to be replaced.
type Irreplaceable string

// Error is for the instance's user.
func (e Irreplaceable) Error() string { return string(e) }

// OtherData says why a child is not written that would then name other data.
type OtherData string

// Error is for the instance's user.
func (e OtherData) Error() string { return string(e) }

// KeepsData says why one instance keeps its revision. It is no fault of the revision.
type KeepsData string

// Error is for the instance's user.
func (e KeepsData) Error() string { return string(e) }

// keepsData is also true of a nested instance's answer.
func keepsData(err error) bool {
	return errors.As(err, new(KeepsData)) || apierrors.HasStatusCause(err, v1alpha1.CauseTypeKeepsData)
}

// ExistsError says that an object of a child's name exists and isn't the instance's.
type ExistsError struct {
	Object *unstructured.Unstructured
	Policy v1alpha1.ConflictPolicy
	// Remedy says how the user can let the instance have the object; may be empty.
	Remedy string
	// Public says that the user may read the remedy on shared planes too.
	Public bool
	// Conflict goes with the remedy; may be empty.
	Conflict v1alpha1.NameConflict
}

// Error says which instance owns the object. It is only for krop's log, since the user may not be allowed to read the object.
func (e *ExistsError) Error() string {
	return fmt.Sprintf("it exists, with UID %s and labels %v", e.Object.GetUID(), e.Object.GetLabels())
}

func (e *ExistsError) advice() string {
	switch {
	case e.IsRetained():
		return retainedAdvice
	case e.Remedy != "":
		return e.Remedy
	case engine.Marked(e.Object):
		return "it already exists as a child of another instance"
	case e.Policy == v1alpha1.ConflictAdopt:
		return "it already exists and isn't a child of this instance"
	default:
		return "it already exists and isn't a child of this instance (the blueprint doesn't set conflictPolicy: Adopt)"
	}
}

func (e *ExistsError) takenBy() v1alpha1.NameConflict {
	if e.IsRetained() {
		return v1alpha1.NameReserved
	}
	return cmp.Or(e.Conflict, v1alpha1.NameOfObject)
}

// IsRetained says whether the object is data that an earlier instance has left on purpose.
func (e *ExistsError) IsRetained() bool {
	return e.Object.GetAnnotations()[v1alpha1.AnnotationRetained] != ""
}

// retainedAdvice is for data that an earlier instance has left on purpose.
const retainedAdvice = "it holds data that was retained when its instance was deleted: delete it, or remove its annotation " +
	v1alpha1.AnnotationRetained + " to continue with it"
