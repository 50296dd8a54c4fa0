package lending

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/message/advice"
)

// Error says why krop does not write a reference. Its Status is Forbidden if the provider may not use it, and ServiceUnavailable if that
// is not known. Consumers may read the Status: it does not say whether anything exists.
type Error struct {
	status metav1.Status
	// cause is not unwrapped: a 403 or 404 of a review says nothing about the child.
	cause error
}

// Status implements apierrors.APIStatus.
func (e *Error) Status() metav1.Status { return e.status }

// Error adds the cause, which may have addresses of kcp.
func (e *Error) Error() string {
	if e.cause == nil {
		return e.status.Message
	}
	return e.status.Message + ": " + e.cause.Error()
}

func refusal(r Reference, provider logicalcluster.Name) error {
	grant := "the verb bind on it"
	if r.isType() {
		grant = "the verb use on it, and on the types that it extends,"
	}
	return &Error{status: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden,
		Message: fmt.Sprintf("%s is not offered to this provider, or does not exist: its owner can grant %s to krop's user and the group system:cluster:%s", r, grant, provider),
	}}
}

func undecided(cause error) error {
	message := "krop can't tell now which exports and workspace types the provider may use"
	if user := advice.RefusedUser(cause); user != "" {
		message += ": the provider has to run krop prepare" + advice.UserFlag(user)
	}
	return &Error{status: apierrors.NewServiceUnavailable(message).Status(), cause: cause}
}

// takenName is an AlreadyExists for an object that krop could not create again.
type takenName struct {
	*apierrors.StatusError
	obstacle error
}

// AlreadyExists is the answer to a create that has failed the check, if the object exists. Callers go on to adopt or update that.
func AlreadyExists(resource schema.GroupResource, name string, obstacle error) error {
	return takenName{apierrors.NewAlreadyExists(resource, name), obstacle}
}

// OnceDeleted returns what a create that has failed with AlreadyExists would fail with after the existing object is deleted, or nil.
func OnceDeleted(err error) error {
	taken, _ := errors.AsType[takenName](err)
	return taken.obstacle
}
