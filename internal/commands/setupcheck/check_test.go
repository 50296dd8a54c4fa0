package setupcheck

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/api/watchredirect"
)

func attemptAt(t *testing.T, handler http.HandlerFunc) *attempt {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &attempt{Config: Config{REST: &rest.Config{Host: server.URL}, Home: "root:krop"}, http: server.Client()}
}

func TestAnUntestedKcpPassesWithAWarning(t *testing.T) {
	for version, warns := range map[string]bool{
		"v1.36.0+kcp-v0.32.3": false, "v1.36.0+kcp-v0.32.10": false,
		"v1.36.0+kcp-v0.32.0-162-gdac74f5955f1d4": true, "v1.37.0+kcp-v0.34.0": true, "v1.36.0": true,
	} {
		a := attemptAt(t, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte(`{"gitVersion": "` + version + `"}`))
		})
		a.step(t.Context(), "kcp", "", a.checkKcp)
		if report := a.report.String(); a.report.Failure() != nil || strings.Contains(report, "\nWarning: ") != warns {
			t.Errorf("%s:\n%s", version, report)
		}
	}
}

func TestRedirectsThatCanNeverHappenFail(t *testing.T) {
	for header, want := range map[string]Result{"": OK, "true": Failed} {
		a := attemptAt(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(watchredirect.HeaderUnknownOrigin, header)
		})
		if got := a.checkWatches(t.Context()); got.Result != want || strings.Contains(got.Action, "same-origin-unchecked") != (want == Failed) {
			t.Errorf("with the header %q: %+v", header, got)
		}
	}
}
