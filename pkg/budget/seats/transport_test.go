package seats

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/budget"
)

// slowShard answers after that time.
type slowShard time.Duration

func (s slowShard) RoundTrip(*http.Request) (*http.Response, error) {
	time.Sleep(time.Duration(s))
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestCallsWaitForASeat(t *testing.T) {
	const calls, share = 600, 202
	for name, test := range map[string]struct {
		path           string
		takes          time.Duration
		seats, refused int
	}{
		"to a provider":     {"/clusters/p/api", time.Second, share, 0},
		"to a slow webhook": {"/services/apiexport/p/e/clusters/c/api", time.Minute, share, calls - share},
		"to all workspaces": {"/services/apiexport/p/e/clusters/*/apis/g/v1/clusters/one", time.Minute, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, ctx := New(nil, OneShard), Begin(t.Context(), Work{Tenant: "c", Rank: Write(0)})
			var running sync.WaitGroup
			var refused atomic.Int32
			for range calls {
				running.Go(func() {
					request := httptest.NewRequestWithContext(ctx, http.MethodPost, test.path, nil)
					if _, err := b.Transport(slowShard(test.takes)).RoundTrip(request); budget.IsBusy(err) {
						refused.Add(1)
					}
				})
			}
			synctest.Wait()
			s := b.shard("c")
			b.mutex.Lock()
			seats, othersFit := s.from[0], s.fits(Work{Tenant: "other", Rank: Write(0), Origin: Background}.calls())
			b.mutex.Unlock()
			running.Wait()
			if seats != test.seats || !othersFit || int(refused.Load()) != test.refused || s.from[0]+len(s.waiting) > 0 {
				t.Errorf("%s: %d seats, others fit: %t, %d refused, %d seats left", name, seats, othersFit, refused.Load(), s.from[0])
			}
		})
	}
}

func TestWritesOfChildrenPayForKropsOwnWatches(t *testing.T) {
	const calls, ofExport = 64, "/services/apiexport/p/e%d/clusters/*/api/v1/configmaps?watch=true"
	for name, test := range map[string]struct {
		watch, method  string
		closed         bool
		running, seats int
	}{
		"of a hundred exports": {ofExport, http.MethodPut, false, 21, 210},
		"that have ended":      {ofExport, http.MethodPut, true, calls, calls},
		"beside reads":         {ofExport, http.MethodGet, false, calls, calls},
		"of another group":     {"/clusters/p%d/apis/g/v1/configmaps?watch=true", http.MethodPut, false, calls, calls},
		"of single namespaces": {"/clusters/p/api/v1/namespaces/n%d/configmaps?watch=true", http.MethodPut, false, calls, calls},
		"on a hundred shards":  {"https://shard%d/services/apiexport/p/e/clusters/*/api/v1/configmaps?watch=true", http.MethodPut, false, calls, calls},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, ctx := New(nil, OneShard), Begin(t.Context(), Work{Tenant: "c", Rank: Write(0)})
			for i := range 100 {
				response, err := b.Transport(slowShard(0)).RoundTrip(httptest.NewRequest(http.MethodGet, fmt.Sprintf(test.watch, i), nil))
				if err == nil && test.closed {
					err = response.Body.Close()
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			var all sync.WaitGroup
			for range calls {
				all.Go(func() {
					request := httptest.NewRequestWithContext(ctx, test.method, "/clusters/c/api/v1/namespaces/default/configmaps/one", nil)
					if _, err := b.Transport(slowShard(time.Second)).RoundTrip(request); err != nil {
						t.Errorf("%s: %v", name, err)
					}
				})
			}
			synctest.Wait()
			s := b.shard("c")
			b.mutex.Lock()
			running, seats := calls-len(s.waiting), s.from[0]
			b.mutex.Unlock()
			if all.Wait(); running != test.running || seats != test.seats || s.from[0] > 0 {
				t.Errorf("%s: %d calls hold %d seats, and %d stay held", name, running, seats, s.from[0])
			}
		})
	}
}

func TestCallsWithSeveralSeatsAndRequestsDoNotStarveEachOther(t *testing.T) {
	start := func(b *Budget, i int) bool {
		return b.shard("").start(&waitingCall{holder: Work{Tenant: tenant(i), Rank: Write(0)}.calls(), seats: 10, granted: make(chan struct{})})
	}
	b := New(nil, OneShard)
	for i := range 100 {
		start(b, i)
	}
	admit(t, b, Work{Tenant: "small", Rank: Write(0)})

	b = New(nil, OneShard)
	b.SetReplicas(16)
	for i := range 100 {
		fill(b, Work{Tenant: tenant(i), Rank: Write(0)})
	}
	if !start(b, 0) || !b.shard("").fits(Work{}.requests()) {
		t.Error("admitted writes can't make a call, or that leaves no seat to reads")
	}
}
