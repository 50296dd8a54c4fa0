package gc

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestARolloutYieldsToUsersAndNotToItself(t *testing.T) {
	const instances, pass = 8, 100 * time.Millisecond
	for name, test := range map[string]struct {
		labels      map[string]string // of the instance that a request writes
		stepTimeout time.Duration
		want        int // passes that have begun after two and a half
	}{
		"a user's write":           {nil, time.Minute, 3},
		"a write of a child":       {map[string]string{v1alpha1.LabelInstanceUID: "parent"}, time.Minute, instances},
		"a step with no time left": {nil, 2 * pass, instances},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBed()
				b.config.StepTimeout = func(v1alpha1.ExportKey) time.Duration { return test.stepTimeout }
				b.composer.apply = func(request compose.Request) (*compose.Result, error) {
					time.Sleep(pass)
					return &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}}, nil
				}
				for i := range instances {
					b.stored.put(instance("c"+strconv.Itoa(i), "a", strconv.Itoa(i)))
				}
				b.start(t, testProgram("v1"))
				time.Sleep(10 * pass)

				written := instance("neighbour", "b", "")
				written.SetLabels(test.labels)
				b.Composed(testKey("neighbour", "b"), &compose.Result{Instance: written}, nil)
				b.Serve(testExport, only(testProgram("v2")), b.stored)
				time.Sleep(pass * 5 / 2)
				if got := b.composer.count("v2 a"); got != test.want {
					t.Errorf("%d passes have begun, want %d", got, test.want)
				}
				time.Sleep(instances * pass)
				if got := b.composer.count("v2 a"); got != instances {
					t.Errorf("%d of %d instances have had a pass", got, instances)
				}
			})
		})
	}
}
