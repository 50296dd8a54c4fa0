package integration

import (
	"testing"
	"time"
)

// Every ten minutes from its start, kcp v0.32 writes all replicated roles, role bindings and endpoint slices to its cache server again,
// two at a time. New exports wait behind them: for seconds if kcp is idle, and for longer while tests keep it busy.
const (
	rewritePeriod = 10 * time.Minute
	// beforeRewrite lets most running tests end. It includes the time from the start of kcp's informers until kcp is ready.
	beforeRewrite = time.Minute
	afterRewrite  = 15 * time.Second
)

// amongOthers is t.Parallel for a top-level test. No such test begins around kcp's rewrite of its cache.
func amongOthers(t *testing.T) {
	t.Helper()
	t.Parallel()
	if pause := untilRewritten(bed.KCP.Uptime()); pause > 0 {
		t.Logf("waiting %s for kcp to rewrite its cache", pause.Round(time.Second))
		time.Sleep(pause)
	}
}

func untilRewritten(uptime time.Duration) time.Duration {
	nearest := max(uptime.Round(rewritePeriod), rewritePeriod)
	if uptime < nearest-beforeRewrite {
		return 0
	}
	return max(0, nearest+afterRewrite-uptime)
}

func TestTestsOnlyPauseAroundARewrite(t *testing.T) {
	for uptime, want := range map[int]int{0: 0, 539: 0, 540: 75, 610: 5, 615: 0, 900: 0, 1190: 25} {
		if got := untilRewritten(time.Duration(uptime) * time.Second); got != time.Duration(want)*time.Second {
			t.Errorf("after %d s: %s, want %d s", uptime, got, want)
		}
	}
}
