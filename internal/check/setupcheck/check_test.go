package setupcheck

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/kcp"
)

func attemptAt(t *testing.T, handler http.HandlerFunc) *attempt {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &attempt{Config: Config{REST: &rest.Config{Host: server.URL}, Home: "root:krop"}, http: server.Client()}
}

func TestAnUntestedKcpPassesWithAWarning(t *testing.T) {
	for version, warns := range map[string]bool{
		"v1.36.0+kcp-v0.32.3": false, "v1.36.0+kcp-v0.32.10": false, "v1.36.0+kcp-v0.33.7": false, "v1.36.0+kcp-v0.33.12": false,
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

func TestExpiringCertificatesPassWithOneWarningForAllShards(t *testing.T) {
	a := attemptAt(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(kcp.HeaderServedBy, "krop")
		w.Header().Set("X-Krop-Expiring-Certificate", "host-client=2000-01-01T00:00:00Z, serving=2999-01-01T00:00:00Z")
	})
	a.probes = map[string]answer{}
	for _, shard := range []string{"root", "beta"} {
		a.step(t.Context(), "certificates", shard, (&route{attempt: a, workspace: shard}).checkCertificates)
	}
	for _, want := range []string{`"host-client" expired at 2000`, `"serving" expires at 2999`} {
		if report := a.report.String(); a.report.Failure() != nil || strings.Count(report, want) != 1 {
			t.Errorf("want %s once:\n%s", want, report)
		}
	}
}

func TestAKcpThatCannotKeepTenantsApartFails(t *testing.T) {
	a := attemptAt(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"gitVersion": "v1.36.0+kcp-v0.33.3"}`))
	})
	if got := a.checkKcp(t.Context()); got.Result != Failed || !strings.Contains(got.Action, "v0.33.5") {
		t.Errorf("got %+v", got)
	}
}
