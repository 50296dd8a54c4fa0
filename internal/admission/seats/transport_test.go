package seats

import (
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
	return &http.Response{Body: http.NoBody}, nil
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
