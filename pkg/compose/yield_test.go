package compose

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestCallsOfAPassYieldToUsersWritesForALimitedTime(t *testing.T) {
	const call, calls = 100 * time.Millisecond, 4 * yieldingCalls
	nested := map[string]string{v1alpha1.LabelInstanceUID: "parent"}
	for name, test := range map[string]struct {
		labels              map[string]string // of the written instance
		write, yields, want time.Duration
	}{
		"a pass that doesn't yield": {nil, time.Hour, 0, call},
		"a short write":             {nil, 3 * call, time.Minute, 3*call + writeGap + 4*call},
		"a write that hangs":        {nil, time.Hour, time.Second, time.Second + call},
		"krop's own write":          {nested, time.Hour, time.Minute, 4 * call},
		"slow calls":                {nested, time.Hour, call / 2, call/2 + call},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				composer, written, began := New(nil, nil), &unstructured.Unstructured{}, time.Now()
				written.SetLabels(test.labels)
				_, endWrite := composer.takeTurns(t.Context(), Request{Admission: true, Instance: written})
				time.AfterFunc(test.write, endWrite)
				ctx, end := composer.takeTurns(t.Context(), Request{YieldsUntil: began.Add(test.yields)})
				defer end()
				inParallel(ctx, make([]time.Duration, calls), func(context.Context, time.Duration) bool {
					time.Sleep(call)
					return true
				})
				if took := time.Since(began); took < test.want || took > test.want+yieldPoll {
					t.Errorf("the calls have taken %s, want %s", took, test.want)
				}
			})
		})
	}
}
