package integration

import (
	"testing"
	"time"
)

// amongOthers is t.Parallel for a top-level test. No such test begins shortly before kcp's rewrite of its cache, or during it.
func amongOthers(t *testing.T) {
	t.Helper()
	t.Parallel()
	if since := sinceRewrite(bed.KCP.Uptime()); -beforeRewrite <= since && since < 0 {
		t.Logf("waiting %s for kcp to rewrite its cache", -since.Round(time.Second))
		time.Sleep(-since)
	}
	for rewrites.running.Load() {
		time.Sleep(longestPoll)
	}
}
