package apiserver

import (
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apiserver/pkg/endpoints/metrics"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// rejectionLogPeriod is how often the log names a workspace that gets 429. Metrics name no workspace.
const rejectionLogPeriod = time.Minute

// recentlyRejected are the workspaces that the log has named within that period.
var recentlyRejected = cache.NewLRUExpireCache(1024)

// rejectAtLimit answers a request that a limit keeps from its handler, and counts it as the handler would.
func rejectAtLimit(w http.ResponseWriter, r *http.Request, info *request.RequestInfo, err error) {
	cluster := routeFrom(r.Context()).cluster
	if _, isLogged := recentlyRejected.Get(cluster); !isLogged && apierrors.IsTooManyRequests(err) {
		recentlyRejected.Add(cluster, nil, rejectionLogPeriod)
		klog.FromContext(r.Context()).Info("rejecting requests of a workspace", "cluster", cluster, "path", r.URL.Path, "err", err)
	}
	own, resource := v1alpha1.GroupVersion, instancesLabel
	if info.APIGroup == own.Group {
		resource = blueprintsLabel
	}
	metrics.InstrumentHandlerFunc(strings.ToUpper(info.Verb), own.Group, own.Version, resource, info.Subresource, metrics.CleanScope(info),
		metrics.APIServerComponent, false, "", func(w http.ResponseWriter, r *http.Request) { writeStatus(w, r, err) })(w, r)
}
