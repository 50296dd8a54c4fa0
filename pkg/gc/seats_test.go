package gc

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/budget/seats"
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
		if work := controller.workOf(key, test.why); (work.Origin == seats.Background) != test.paced {
			t.Errorf("%s: got %+v", name, work)
		}
	}
}
