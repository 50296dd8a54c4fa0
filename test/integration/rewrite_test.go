package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/concurrent"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// Every ten minutes from its start, kcp v0.32 writes all replicated roles and role bindings to its cache server again, two at a time.
// Changes of exports and endpoint slices wait behind them, and shards read those from the cache server. That takes the longer, the
// more tests have run and the busier the machine is.
const (
	rewritePeriod = 10 * time.Minute
	// beforeRewrite lets most running tests end. It includes the time from the start of kcp's informers until kcp is ready.
	beforeRewrite = time.Minute
	// longestRewrite bounds what is taken for one. A backlog at any other time is a fault, and excuses nothing.
	longestRewrite = 3 * time.Minute
	// ordinaryBacklog is more than the tests that run at once give kcp to replicate.
	ordinaryBacklog = 100
	backlogPoll     = 2 * time.Second
	backlogMetric   = `workqueue_depth{name="kcp-replication-controller"}`
)

// rewrites are those of the test bed's kcp.
var rewrites rewriteLog

type rewriteLog struct {
	running atomic.Bool
	total   atomic.Int64 // nanoseconds
}

// took is the time that kcp has spent on rewrites so far.
func (l *rewriteLog) took() time.Duration { return time.Duration(l.total.Load()) }

// follow runs until ctx ends.
func (l *rewriteLog) follow(ctx context.Context) {
	for before := l.took(); ctx.Err() == nil; {
		began := time.Now()
		_ = concurrent.Sleep(ctx, backlogPoll)
		running := false
		if since := sinceRewrite(bed.KCP.Uptime()); -beforeRewrite <= since && since < longestRewrite {
			backlog, err := cacheBacklog(ctx)
			running = err == nil && backlog > ordinaryBacklog
		}
		if running {
			l.total.Add(int64(time.Since(began)))
		}
		if l.running.Swap(running) && !running {
			fmt.Fprintln(os.Stderr, "kcp has rewritten its cache in", (l.took() - before).Round(time.Second))
			before = l.took()
		}
	}
}

// sinceRewrite is the time since the nearest rewrite was due. It is negative before it.
func sinceRewrite(uptime time.Duration) time.Duration {
	return uptime - max(uptime.Round(rewritePeriod), rewritePeriod)
}

// cacheBacklog is how many objects kcp has yet to write to its cache server.
func cacheBacklog(ctx context.Context) (int, error) {
	pair, err := bed.PKI().Client(pki.Client, pki.Identity{Name: "kcp-shard", Groups: []string{"system:masters"}})
	if err != nil {
		return 0, err
	}
	client, err := discovery.NewDiscoveryClientForConfig(&rest.Config{Host: "https://" + bed.KCP.Address(), DisableCompression: true, TLSClientConfig: rest.TLSClientConfig{
		CAFile: bed.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile,
	}})
	if err != nil {
		return 0, err
	}
	page, err := client.RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(page)) {
		if value, found := strings.CutPrefix(line, backlogMetric); found {
			return strconv.Atoi(strings.TrimSpace(value))
		}
	}
	return 0, errors.New("kcp has no metric " + backlogMetric)
}

func TestKCPShowsWhatItHasYetToReplicate(t *testing.T) {
	amongOthers(t)
	_, err := cacheBacklog(t.Context())
	must(t, err)
}

func TestTheNearestRewriteCounts(t *testing.T) {
	for uptime, want := range map[int]int{0: -600, 540: -60, 610: 10, 899: 299, 1190: -10} {
		if got := sinceRewrite(time.Duration(uptime) * time.Second); got != time.Duration(want)*time.Second {
			t.Errorf("after %d s: %s, want %d s", uptime, got, want)
		}
	}
}
