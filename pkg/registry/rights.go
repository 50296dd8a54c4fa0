package registry

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// MissingRightsError is a Forbidden that also says what has to be granted.
type MissingRightsError struct {
	*apierrors.StatusError
	Missing []MissingRights
}

// Unwrap returns the Status.
func (e *MissingRightsError) Unwrap() error { return e.StatusError }

// MissingRights are what one user lacks on one plane.
type MissingRights struct {
	Target v1alpha1.Target
	// Host counts if the target is the host.
	Host v1alpha1.HostKey
	// User is empty for krop's own.
	User   string
	Rights []plane.Right
}
