package kcp

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// unprepared says that a workspace lacks what publishing needs: a right of krop's user, or an object of the provider's manifest. It
// names what is missing, where, and what to apply. cause is kcp's answer.
func unprepared(cluster logicalcluster.Path, missing string, resource schema.GroupResource, cause error) error {
	flag := " (with --krop-user, unless that user is named krop)"
	if user := advice.RefusedUser(cause); user != "" {
		flag = advice.UserFlag(user)
	}
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure,
		Code:   http.StatusForbidden,
		Reason: metav1.StatusReasonForbidden,
		Message: fmt.Sprintf("the workspace %s is not prepared for krop: %s; run krop prepare%s, which applies %s there: %v",
			cluster, missing, flag, manifests.ProviderFolder, cause),
		Details: &metav1.StatusDetails{Group: resource.Group, Kind: resource.Resource},
	}}
}

// explained is unprepared if kcp has refused because the workspace lacks something. Other errors are returned as they are.
func explained(err error, cluster logicalcluster.Path, verb string, resource schema.GroupResource) error {
	switch {
	case err == nil:
		return nil
	case isRBACRefusal(err):
		return unprepared(cluster, fmt.Sprintf("krop's user may not %s %s", verb, resource), resource, err)
	case isUnknownResource(err):
		return unprepared(cluster, fmt.Sprintf("it has no %s", resource), resource, err)
	default:
		return err
	}
}

// isRBACRefusal says whether a 403 is for missing rights, and not from admission: only authorizers say what the user "cannot" do.
func isRBACRefusal(err error) bool {
	var status apierrors.APIStatus
	return apierrors.IsForbidden(err) && errors.As(err, &status) && strings.Contains(status.Status().Message, " cannot ")
}

// isUnknownResource says whether a NotFound is for a resource that isn't served: for an object, it has the object's name.
func isUnknownResource(err error) bool {
	var status apierrors.APIStatus
	if !apierrors.IsNotFound(err) || !errors.As(err, &status) {
		return false
	}
	details := status.Status().Details
	return details == nil || details.Name == ""
}
