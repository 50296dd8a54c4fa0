package kcp

import (
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// ErrRouteLost says that kcp answers requests for a kind with 500, since it can't read the export's endpoint slice.
var ErrRouteLost = errors.New("kcp can't find krop's address for the kind")

// isUnresolved says whether kcp has failed to look up where a kind is served. Only the text tells that from other internal errors.
func isUnresolved(err error) bool {
	return apierrors.IsInternalError(err) && strings.Contains(err.Error(), "error resolving resource")
}

// isSliceKindUnknown says whether the reason is that kcp's REST mapper lacks the kind of the endpoint slices.
func isSliceKindUnknown(err error) bool {
	return isUnresolved(err) && strings.Contains(err.Error(), fmt.Sprintf("kind %q", endpointSliceKind.Kind))
}
