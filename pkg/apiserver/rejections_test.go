package apiserver

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
)

func TestTheLogNamesEachRejectedWorkspaceOnce(t *testing.T) {
	boundMetrics()
	var log strings.Builder
	ctx := klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log))))
	first, second := rand.String(16), rand.String(16)
	for _, cluster := range []string{first, first, second, first} {
		r := httptest.NewRequestWithContext(context.WithValue(ctx, routeKey{}, &route{cluster: logicalcluster.Name(cluster)}), http.MethodPost, "/", nil)
		rejectAtLimit(httptest.NewRecorder(), r, &request.RequestInfo{Verb: "create"}, tooManyRequests("busy"))
	}
	if strings.Count(log.String(), first) != 1 || strings.Count(log.String(), second) != 1 {
		t.Error(log.String())
	}
}
