package seats

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
)

func TestBulkWorkIsPacedOnlyBesideANeighbour(t *testing.T) {
	const calls, quick, slow = 200, 4 * time.Millisecond, 10 * time.Second
	neighbour := Work{Tenant: "a2", Interactive: true}
	for name, test := range map[string]struct {
		origin                   Origin
		requests                 int
		other                    Work
		ago, timeout, call, want time.Duration
	}{
		"a rollout beside a neighbour": {Background, 0, neighbour, 0, time.Hour, quick, (2*calls - 1) * quick},
		"who has left":                 {Background, 0, neighbour, neighbourMemory, time.Hour, quick, quick},
		"who is on another shard":      {Background, 0, Work{Tenant: "b", Interactive: true}, 0, time.Hour, quick, quick},
		"beside its own tenant":        {Background, 0, Work{Tenant: "a1", Interactive: true}, 0, time.Hour, quick, quick},
		"beside its nested writes":     {Background, 0, Work{Tenant: "a2", Origin: Parent}, 0, time.Hour, quick, quick},
		"with slow calls":              {Background, 0, neighbour, 0, time.Hour, slow, 3*time.Second + slow},
		"with little time":             {User, floodRequests + 1, neighbour, 0, 15 * time.Second, slow, 5*time.Second + slow},
		"a slow flood":                 {User, floodRequests + 1, neighbour, 0, time.Hour, slow, 8*time.Second + slow},
		"many nested writes":           {Parent, 3 * floodRequests, neighbour, 0, time.Hour, slow, time.Second + slow},
		"an event":                     {Event, 0, neighbour, 0, time.Hour, quick, quick},
		"some writes":                  {User, floodRequests, neighbour, 0, time.Hour, quick, quick},
		"a flood":                      {User, floodRequests + 1, neighbour, 0, time.Hour, quick, calls * quick},
		"the children of one parent":   {Parent, 2 * floodRequests, neighbour, 0, time.Hour, quick, quick},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := New(nil, func(cluster logicalcluster.Name) string { return cluster.String()[:1] })
			work := Work{Tenant: "a1", Rank: Write(0), Origin: test.origin}
			for range test.requests {
				admit(t, b, work)
			}
			admit(t, b, test.other)()
			time.Sleep(test.ago)
			ctx, cancel := context.WithTimeout(Begin(t.Context(), work), test.timeout)
			defer cancel()
			began := time.Now()
			var running sync.WaitGroup
			for range calls {
				running.Go(func() {
					defer b.Pace(ctx, work.Tenant)()
					time.Sleep(test.call)
				})
			}
			if running.Wait(); time.Since(began) != test.want {
				t.Errorf("%s: the calls take %s, want %s", name, time.Since(began), test.want)
			}
			time.Sleep(maxTurn) // the last rest
		})
	}
}

func admit(t *testing.T, b *Budget, work Work) (release func()) {
	t.Helper()
	release, err := b.Admit(work)
	if err != nil {
		t.Fatal(err)
	}
	return release
}

func TestASlowWebhookHardlyDelaysThePassesOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := New(nil, OneShard), time.Now()
		admit(t, b, Work{Tenant: "neighbour", Interactive: true})()
		var running sync.WaitGroup
		defer running.Wait()
		for range 100 {
			running.Go(func() {
				defer b.Pace(Begin(t.Context(), Work{Tenant: "slow", Origin: Background}), "slow")()
				time.Sleep(time.Minute)
			})
		}
		synctest.Wait()
		b.Pace(Begin(t.Context(), Work{Tenant: "other", Origin: Background}), "other")()
		if waited := time.Since(began); waited > 2*maxTurn {
			t.Errorf("the other tenant has waited for %s", waited)
		}
	})
}
