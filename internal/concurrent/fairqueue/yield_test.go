package fairqueue

import (
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// rolloutTakes is the time until workers are done with so many keys of a rollout. There is a request every second while isBusy.
func rolloutTakes(t *testing.T, keys int, isBusy func(passed time.Duration) bool, pass func(name string) time.Duration) (took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		q, began := New[trigger](Slots{8, 4, 8}), time.Now()
		defer q.ShutDown()
		go func() {
			for ticks := time.Tick(time.Second); t.Context().Err() == nil && isBusy(time.Since(began)); {
				q.Yield()
				select {
				case <-ticks:
				case <-t.Context().Done():
				}
			}
		}()
		synctest.Wait()
		var left sync.WaitGroup
		left.Add(keys)
		for i := range keys {
			q.Add(keyOf("c"+strconv.Itoa(i), strconv.Itoa(i)), rollout, 0)
		}
		for range 32 {
			go func() {
				for key, _, ok := q.Get(); ok; key, _, ok = q.Get() {
					time.Sleep(pass(key.Name))
					q.Done(key)
					left.Done()
				}
			}()
		}
		left.Wait()
		took = time.Since(began)
	})
	return took
}

func TestARolloutYieldsToRequestsAndAlwaysEnds(t *testing.T) {
	const pass = 100 * time.Millisecond
	always := func(time.Duration) bool { return true }
	even := func(string) time.Duration { return pass }
	firstHangs := func(name string) time.Duration {
		if name == "0" {
			return 30 * time.Second
		}
		return pass
	}
	for name, test := range map[string]struct {
		keys   int
		isBusy func(time.Duration) bool
		pass   func(string) time.Duration
		want   time.Duration
	}{
		"alone, it has all slots":           {400, func(time.Duration) bool { return false }, even, 400 / 8 * pass},
		"beside requests, it has one":       {400, always, even, 400 * pass},
		"it has all again after a request":  {450, func(passed time.Duration) bool { return passed == 0 }, even, requestMemory + 400/8*pass},
		"or when its patience is used up":   {1000, always, even, time.Minute + 400/8*pass},
		"a pass that hangs hardly stops it": {401, always, firstHangs, slowPass + 400*pass},
	} {
		if got := rolloutTakes(t, test.keys, test.isBusy, test.pass); got < test.want || got > test.want+yieldRecheck {
			t.Errorf("%s: it takes %s, want %s", name, got, test.want)
		}
	}
}

func TestOnlyPatientPassesOfOneExportWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New[trigger](manySlots)
		q.Yield()
		for _, name := range []string{"a", "b", "c", "d"} {
			q.Add(keyOf("c", name), rollout, 0)
		}
		gets(t, "at first", q, "a")
		q.Add(ofExport(keyOf("c", "other"), "other"), rollout, 0)
		gets(t, "another export rolls out", q, "other")
		q.Add(keyOf("c", "retry"), resync, 0)
		gets(t, "a retry", q, "retry")
		q.Add(keyOf("c", "b"), resync, 0)
		q.Add(keyOf("c", "c"), event, 0)
		gets(t, "two become more urgent", q, "c", "b")
		q.Done(keyOf("c", "a"))
		gets(t, "the first is done", q, "d")
		for _, name := range []string{"retry", "b", "c", "d"} {
			q.Done(keyOf("c", name))
		}
		q.Done(ofExport(keyOf("c", "other"), "other"))
		if gets(t, "all are done", q); !q.IsIdle() || len(q.waiting.background.below) > 0 || len(q.yieldsUntil) > 0 {
			t.Error("something is left in the queue")
		}
	})
}

func TestCallsYieldOnlyAfterARequestAndWithinThePatience(t *testing.T) {
	for name, test := range map[string]struct {
		why                        trigger
		waited, sinceRequest, want time.Duration
	}{
		"a rollout":            {rollout, 0, 0, slowPass},
		"an event":             {event, 0, 0, 0},
		"no recent request":    {rollout, 0, requestMemory, 0},
		"little patience left": {rollout, time.Minute - slowPass/2, 0, slowPass / 2},
		"no patience left":     {rollout, time.Hour, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := New[trigger](manySlots)
				defer q.ShutDown()
				q.Add(keyOf("c", "a"), test.why, 0)
				time.Sleep(test.waited)
				q.Yield()
				time.Sleep(test.sinceRequest)
				key, why, _ := q.Get()
				if got := max(0, time.Until(q.YieldsUntil(key, why))); got != test.want {
					t.Errorf("calls yield for %s, want %s", got, test.want)
				}
			})
		})
	}
}

func TestAPatientPassWaitsForOneThatBeganBeforeItWasAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New[trigger](manySlots)
		q.Yield()
		q.Add(keyOf("c", "a"), rollout, 0)
		gets(t, "at first", q, "a")
		q.Add(keyOf("c", "b"), rollout, 0)
		gets(t, "the first still runs", q)
		q.Done(keyOf("c", "a"))
		gets(t, "the first is done", q, "b")
	})
}
