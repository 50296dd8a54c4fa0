package composites

import (
	"fmt"
	"testing"

	"go.opendefense.cloud/krop/test/poll"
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

func metricSum(t *testing.T, prefix string) float64 {
	t.Helper()
	sum, err := bed.KropMetric(t.Context(), prefix)
	must(t, err)
	return sum
}
