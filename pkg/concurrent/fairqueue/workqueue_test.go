package fairqueue

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// byLetter has keys whose first letter is their tenant.
func byLetter(t *testing.T) *Workqueue[string] {
	q := NewWorkqueue(Config[string]{TenantOf: func(key string) string { return key[:1] }, UrgentInARow: 2, RetryFirst: time.Second, RetryMost: time.Minute})
	t.Cleanup(q.ShutDown)
	return q
}

func TestAWorkqueueTakesTurnsAndPrefersUrgentKeys(t *testing.T) {
	for added, want := range map[string]string{
		"a1 a2 a3 b1 b2 c1":         "a1 b1 c1 a2 b2 a3",
		"a1 b1 c1 b1! b1!":          "b1 a1 c1",
		"a1 a2 b1! b2! b3! c1! b4!": "b1 c1 a1 b2 b3 a2 b4",
	} {
		q := byLetter(t)
		for step := range strings.FieldsSeq(added) {
			key, isUrgent := strings.CutSuffix(step, "!")
			q.SetUrgent(key, isUrgent)
			q.Add(key)
		}
		var got []string
		for q.Len() > 0 {
			key, _ := q.Get()
			got = append(got, key)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %v, want %s", added, got, want)
		}
		if left := len(q.order.urgent.below) + len(q.order.background.below); left > 0 {
			t.Errorf("%s: %d tenants are remembered", added, left)
		}
	}
}

func TestAWorkerRetriesAfterAnErrorAPanicAndATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began := byLetter(t), time.Now()
		var seconds []float64
		q.Add("a1")
		time.AfterFunc(time.Hour, q.ShutDown)
		q.Work(t.Context(), time.Minute, func(ctx context.Context, _ string) error {
			switch seconds = append(seconds, time.Since(began).Seconds()); len(seconds) {
			case 1:
				return errors.New("failed")
			case 2:
				panic("a mistake")
			case 3:
				<-ctx.Done()
			}
			return ctx.Err()
		})
		if want := []float64{0, 1, 3, 67}; !slices.Equal(seconds, want) || q.NumRequeues("a1") != 0 {
			t.Errorf("calls at %v, want %v; %d failures are remembered", seconds, want, q.NumRequeues("a1"))
		}
	})
}
