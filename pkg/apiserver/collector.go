package apiserver

import (
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// collectorAgent ends the user agent of kcp's garbage collector. Nothing else tells its requests from others of a shard. A user who sends
// it only has their own reads rejected.
const collectorAgent = "/kcp-garbage-collector"

// deletions knows which instances were deleted. Implementations are safe for concurrent use.
type deletions interface {
	// WasDeleted says whether kcp may delete the objects that earlier instances of this key have owned.
	WasDeleted(key v1alpha1.InstanceKey) bool
}

var errNotDeleted = errors.New("krop has not seen this owner being deleted, so the objects that it owns stay")

// checkCollector keeps kcp from deleting the objects of an owner that is only absent, as after a restore.
//
// kcp's garbage collector gets an owner by name, and deletes its objects if the answer is 404 or has another UID. The request doesn't say
// which UID is meant, so even an existing instance is no safe answer. After an error, the collector asks again with the same backoff as
// after a success. A 503 would count as an outage.
func (s *exports) checkCollector(r *http.Request, info *request.RequestInfo) error {
	found := routeFrom(r.Context())
	if s.deletions == nil || !strings.HasSuffix(r.UserAgent(), collectorAgent) || !callerFrom(r.Context()).isShard() ||
		!info.IsResourceRequest || info.Verb != "get" || found.export.Name == kcp.HomeExport {
		return nil
	}
	if s.deletions.WasDeleted(v1alpha1.InstanceKey{Export: found.export, Cluster: found.cluster, Namespace: info.Namespace, Name: info.Name}) {
		return nil
	}
	return apierrors.NewConflict(schema.GroupResource{Group: info.APIGroup, Resource: info.Resource}, info.Name, errNotDeleted)
}
