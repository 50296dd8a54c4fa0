package seats

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/component-base/metrics/legacyregistry"
)

func TestPacedCallsKeepTheirReleasedNameTypeAndLabel(t *testing.T) {
	registerMetrics()
	pacedCalls.WithLabelValues("released").Inc()
	scraped := httptest.NewRecorder()
	legacyregistry.Handler().ServeHTTP(scraped, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{"# TYPE krop_shard_paced_calls_total counter", `krop_shard_paced_calls_total{shard="released"}`} {
		if !strings.Contains(scraped.Body.String(), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
