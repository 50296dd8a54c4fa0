package seats

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/budget"
)

func inWindowOf(ctx context.Context, work Work) context.Context { return InWindow(Begin(ctx, work)) }

func TestTheFlagsForPlanesBoundTheCallsInAConsumersWorkspace(t *testing.T) {
	const calls = 32
	for name, test := range map[string]struct {
		limits budget.Limits
		window int
	}{
		"by default":          {nil, defaultWindow},
		"for a consumer":      {budget.Limits{budget.CallsPerConsumer: 4}, 4},
		"as for other planes": {budget.Limits{budget.CallsPerConsumer: 32}, 32},
		"for a plane":         {budget.Limits{budget.CallsPerPlane: 8}, 8},
	} {
		synctest.Test(t, func(t *testing.T) {
			took := timeOfCalls(inWindowOf(t.Context(), Work{Tenant: "c", Rank: Write(0)}), t, New(test.limits, OneShard), calls)
			if want := time.Duration(calls/test.window) * time.Second; took != want {
				t.Errorf("%s: the calls take %s, want %s", name, took, want)
			}
		})
	}
}

func TestAFullWindowDelaysNoOtherWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, flood := New(nil, OneShard), Work{Tenant: "c", Rank: Write(1)}
		call := func(ctx context.Context, workspace string, takes time.Duration) error {
			_, err := b.Transport(slowShard(takes)).RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodPost, "/clusters/"+workspace+"/api", nil))
			return err
		}
		var running sync.WaitGroup
		defer running.Wait()
		for range defaultWindow {
			running.Go(func() { _ = call(inWindowOf(t.Context(), flood), "c", time.Minute) })
		}
		synctest.Wait()
		for name, err := range map[string]error{
			"a neighbour":             call(inWindowOf(t.Context(), Work{Tenant: "d", Rank: Write(1)}), "d", 0),
			"a nested write":          call(inWindowOf(t.Context(), Work{Tenant: "c", Rank: Write(0)}), "c", 0),
			"a pass":                  call(inWindowOf(t.Context(), Work{Tenant: "c", Rank: Write(1), Origin: Event}), "c", 0),
			"the call for a provider": call(Begin(t.Context(), flood), "p", 0),
		} {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, ctx := range []context.Context{hurried, t.Context()} {
			err := call(inWindowOf(ctx, flood), "c", 0)
			if !budget.IsBusy(err) || !strings.Contains(err.Error(), "--max-calls-per-plane-and-consumer") || !strings.Contains(err.Error(), fmt.Sprint(defaultWindow)) {
				t.Errorf("one more call: %v", err)
			}
		}
	})
}
