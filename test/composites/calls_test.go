package composites

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/testing/poll"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// expectCheapEvent changes a child until its pass takes at most one request. The first rounds warm the cache, and periodic checks of the
// host's identity can add to any. No other test may be running.
func expectCheapEvent(t *testing.T, host terminal, child string) {
	t.Helper()
	const calls, passes = "krop_plane_calls_total{", `krop_gc_passes_total{result="synced"}`
	round, lastCheap := 0, -1
	eventually(t, "at most one request", func() string {
		round++
		callsBefore, passesBefore := metricSum(t, calls), metricSum(t, passes)
		host.run(fmt.Sprintf("annotate --overwrite %s round=%d", child, round))
		poll.Within(patience).Holds(t, "the event has had its pass", func() bool { return metricSum(t, passes) > passesBefore })
		if took := metricSum(t, calls) - callsBefore; took > 1 {
			return fmt.Sprint(took, " requests")
		}
		if lastCheap != round-1 { // a pass that was under way may have ended
			lastCheap = round
			return "only one cheap round"
		}
		return "at most one request"
	})
}

// metricSum adds those of krop's samples that begin with a text.
func metricSum(t *testing.T, prefix string) (sum float64) {
	t.Helper()
	files, err := bed.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard"})
	must(t, err)
	client, err := discovery.NewDiscoveryClientForConfig(&rest.Config{Host: bed.KropURL(), TLSClientConfig: rest.TLSClientConfig{
		CAFile: bed.PKI().CAFile(pki.Serving), CertFile: files.CertFile, KeyFile: files.KeyFile,
	}})
	must(t, err)
	page, err := client.RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	must(t, err)
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, prefix) {
			value, err := strconv.ParseFloat(strings.Fields(line)[1], 64)
			must(t, err)
			sum += value
		}
	}
	return sum
}
