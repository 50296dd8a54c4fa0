package seats

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/component-base/metrics/testutil"
)

// timeOfCalls sends so many calls at once. The shard takes a second for each.
func timeOfCalls(ctx context.Context, t *testing.T, b *Budget, calls int) time.Duration {
	began := time.Now()
	var running sync.WaitGroup
	for range calls {
		running.Go(func() {
			request := httptest.NewRequestWithContext(ctx, http.MethodGet, "/clusters/c/api", nil)
			if _, err := b.Transport(slowShard(time.Second)).RoundTrip(request); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	return time.Since(began)
}

func pacedSoFar(t *testing.T) int {
	t.Helper()
	paced, err := testutil.GetCounterMetricValue(pacedCalls.WithLabelValues(""))
	if err != nil {
		t.Fatal(err)
	}
	return int(paced)
}

func TestNoCallOfARolloutIsPacedBesideOneReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, rollout := New(nil, OneShard), Begin(t.Context(), Work{Tenant: "c", Rank: Write(0), Origin: Background})
		before := pacedSoFar(t)
		for range 10 {
			answered := admit(t, b, Work{Tenant: "reader"})
			if took := timeOfCalls(rollout, t, b, 64); took != time.Second {
				t.Errorf("the calls take %s", took)
			}
			answered()
		}
		if paced := pacedSoFar(t) - before; paced != 0 {
			t.Errorf("%d calls were paced", paced)
		}
	})
}

func TestBackgroundWorkHasAFixedShareOfTheSeats(t *testing.T) {
	const share, calls = 125, 300
	of := func(work Work) context.Context { return Begin(context.Background(), work) }
	rollout := of(Work{Tenant: "c", Rank: Write(1), Origin: Background})
	for name, other := range map[string]struct {
		ctx          context.Context
		calls, paced int
	}{
		"a request":                       {of(Work{Tenant: "c", Rank: Write(0)}), 50, 0},
		"an event":                        {of(Work{Tenant: "c", Rank: Write(0), Origin: Event}), 50, 0},
		"another controller":              {context.Background(), 50, 0},
		"the first call of a nested pass": {of(Work{Tenant: "c", Rank: Write(0), Origin: Background}), 1, 0},
		"another tenant's rollout":        {of(Work{Tenant: "d", Rank: Write(1), Origin: Background}), 2, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := New(nil, OneShard)
			before := pacedSoFar(t)
			var running sync.WaitGroup
			running.Go(func() {
				if took := timeOfCalls(rollout, t, b, calls); took != 3*time.Second {
					t.Errorf("beside %s, the rollout takes %s", name, took)
				}
			})
			synctest.Wait()
			if took := timeOfCalls(other.ctx, t, b, other.calls); took != time.Duration(1+other.paced)*time.Second {
				t.Errorf("%s takes %s", name, took)
			}
			running.Wait()
			if paced, want := pacedSoFar(t)-before, calls-share+other.paced; paced != want {
				t.Errorf("%s: %d calls were paced, want %d", name, paced, want)
			}
		})
	}
}
