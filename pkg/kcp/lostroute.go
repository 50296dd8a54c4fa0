package kcp

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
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

// annotationAnnounced, on the definition of the endpoint slices, is when announceSliceKind has last changed it.
const annotationAnnounced = v1alpha1.Prefix + "announced"

// announceSliceKind puts krop's kind of slices back into kcp's REST mapper. After a start, kcp maps all kinds of a workspace
// in one step, which fails for good if the export of one of its bindings is gone, whoever has deleted it. A definition that changes
// is mapped by itself.
func (c *Client) announceSliceKind(ctx context.Context, provider logicalcluster.Name) error {
	w, err := c.workspace(provider.Path())
	if err != nil {
		return err
	}
	definitions := apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions")
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, annotationAnnounced, time.Now().UTC().Format(time.RFC3339))
	_, err = w.dynamic.Resource(definitions).Patch(ctx, endpointSlices.GroupResource().String(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
	return explained(err, w.cluster, "patch", definitions.GroupResource())
}
