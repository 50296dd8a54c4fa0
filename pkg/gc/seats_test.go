package gc

import (
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/internal/admission/seats"
)

func TestOnlyPassesThatNobodyWaitsForArePaced(t *testing.T) {
	controller, key := &InstanceController{config: InstanceConfig{}.withDefaults()}, testKey("c", "a")
	for name, test := range map[string]struct {
		why   trigger
		paced bool
	}{
		"an event":                       {event, false},
		"a retry or a changed reference": {resync, false},
		"a rollout":                      {bulkResync, true},
		"a rollout with a retry":         {bulkResync.And(resync), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			shards, began := seats.New(nil, seats.OneShard), time.Now()
			release, err := shards.Admit(seats.Work{Tenant: "neighbour", Interactive: true})
			if err != nil {
				t.Fatal(err)
			}
			release()
			ctx := controller.withSeats(t.Context(), key, test.why)
			defer shards.Pace(ctx, key.Cluster)()
			defer shards.Pace(ctx, key.Cluster)()
			if waited := time.Since(began); (waited > 0) != test.paced {
				t.Errorf("%s: the second call has waited for %s", name, waited)
			}
		})
	}
}
