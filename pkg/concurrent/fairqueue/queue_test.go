package fairqueue

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// trigger is a set of causes.
type trigger int

const (
	event trigger = 1 << iota
	resync
	rollout
)

func (t trigger) And(other trigger) trigger { return t | other }
func (t trigger) IsBackground() bool        { return t&event == 0 }
func (t trigger) IsBulk() bool              { return t == rollout }

// manySlots is more than these tests have keys, where it isn't what they are about.
var manySlots = Slots{100, 100, 100}

func keyOf(consumer, name string) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: logicalcluster.Name(consumer), Name: name}
}

func ofExport(key v1alpha1.InstanceKey, export string) v1alpha1.InstanceKey {
	key.Export.Name = export
	return key
}

// getAll takes as many keys as workers may have now.
func getAll(q *Queue[trigger]) []string {
	var names []string
	for {
		q.mutex.Lock()
		e := q.next()
		q.mutex.Unlock()
		if e == nil {
			return names
		}
		e.trigger = nil
		names = append(names, e.key.Name)
	}
}

func gets(t *testing.T, when string, q *Queue[trigger], want ...string) {
	t.Helper()
	if got := getAll(q); !slices.Equal(got, want) {
		t.Errorf("%s: workers get %v, want %v", when, got, want)
	}
}

func TestConsumersTakeTurns(t *testing.T) {
	q := New[trigger](manySlots)
	for _, name := range []string{"big1", "big2", "big3"} {
		q.Add(keyOf("big", name), event, 0)
	}
	q.Add(keyOf("small", "small1"), event, 0)
	gets(t, "at first", q, "big1", "small1", "big2", "big3")
}

func TestEventsGoBeforeBackgroundWorkWhichStillGetsItsShare(t *testing.T) {
	q := New[trigger](manySlots)
	for i := range 2 {
		q.Add(keyOf("c", "b"+strconv.Itoa(i)), resync, 0)
	}
	for i := range 10 {
		q.Add(keyOf("c", "e"+strconv.Itoa(i)), event, 0)
	}
	gets(t, "at first", q, "e0", "e1", "e2", "e3", "e4", "e5", "e6", "e7", "b0", "e8", "e9", "b1")
}

func TestTheOldestWaitIsThatOfTheFirstWhoStillWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New[trigger](Slots{1, 1, 1})
		expect := func(when string, want time.Duration) {
			t.Helper()
			if got := q.OldestWait(); got != want {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}
		expect("nothing waits", 0)
		q.Add(keyOf("c", "first"), event, 0)
		q.Add(keyOf("c", "later"), event, time.Hour)
		time.Sleep(time.Minute)
		q.Add(keyOf("c", "second"), event, 0)
		time.Sleep(time.Second)
		expect("two wait", time.Minute+time.Second)
		gets(t, "one has its turn", q, "first")
		expect("one still waits", time.Second)
		q.Done(keyOf("c", "first"))
		gets(t, "the other has its turn", q, "second")
		expect("what is delayed does not wait", 0)
		q.ShutDown()
	})
}

func TestAnEventMovesAKeyOutOfTheBackground(t *testing.T) {
	q := New[trigger](manySlots)
	for _, name := range []string{"a", "b", "c"} {
		q.Add(keyOf("c", name), resync, 0)
	}
	q.Add(keyOf("c", "c"), event, 0)
	gets(t, "at first", q, "c", "a", "b")
}

func TestAConsumerHasNoMoreThanItsSlotsInBothLevelsTogether(t *testing.T) {
	q := New[trigger](Slots{2, 2, 2})
	q.Add(keyOf("big", "b1"), resync, 0)
	q.Add(keyOf("big", "b2"), resync, 0)
	q.Add(keyOf("big", "e1"), event, 0)
	q.Add(keyOf("big", "e2"), event, 0)
	q.Add(ofExport(keyOf("small", "b3"), "other"), resync, 0)
	gets(t, "at first", q, "e1", "e2", "b3")
	q.Done(keyOf("big", "e1"))
	gets(t, "after one is done", q, "b1")
	q.Done(keyOf("big", "e2"))
	q.Done(keyOf("big", "b1"))
	gets(t, "after all are done", q, "b2")
}

func TestAnExportHasNoMoreThanItsSlotsInTheBackground(t *testing.T) {
	q := New[trigger](Slots{2, 2, 2})
	for _, consumer := range []string{"c1", "c2", "c3"} {
		q.Add(ofExport(keyOf(consumer, "b-"+consumer), "edited"), resync, 0)
	}
	q.Add(ofExport(keyOf("c3", "other"), "other"), resync, 0)
	q.Add(ofExport(keyOf("c4", "e1"), "edited"), event, 0)
	gets(t, "at first", q, "e1", "b-c1", "other", "b-c2")
	q.Done(ofExport(keyOf("c4", "e1"), "edited"))
	gets(t, "after an event is done, which has no slot in the background", q)
	q.Done(ofExport(keyOf("c1", "b-c1"), "edited"))
	gets(t, "after one in the background is done", q, "b-c3")
}

func TestAConsumerHasFewerSlotsInTheBackground(t *testing.T) {
	q := New[trigger](Slots{3, 1, 2})
	q.Add(keyOf("big", "b1"), resync, 0)
	q.Add(keyOf("big", "b2"), resync, 0)
	q.Add(keyOf("big", "e1"), event, 0)
	q.Add(keyOf("big", "e2"), event, 0)
	q.Add(keyOf("small", "b3"), resync, 0)
	gets(t, "at first", q, "e1", "e2", "b1", "b3")
	q.Done(keyOf("big", "e1"))
	gets(t, "after an event is done, which has no slot in the background", q)
	q.Done(keyOf("big", "b1"))
	gets(t, "after one in the background is done", q, "b2")
}

// awaitKeys has workers wait for keys, and returns those that they get.
func awaitKeys(q *Queue[trigger], workers int) chan string {
	got := make(chan string, workers)
	for range workers {
		go func() {
			if key, _, ok := q.Get(); ok {
				got <- key.Name
			}
		}()
	}
	return got
}

// TestOneSlotMayWakeTwoWorkers has a key done that kept one of its consumer and another of its export waiting. The worker
// that asks for the next key gets one of them, and another worker, which sleeps, the other.
func TestOneSlotMayWakeTwoWorkers(t *testing.T) {
	q := New[trigger](Slots{1, 1, 1})
	defer q.ShutDown()
	both := ofExport(keyOf("c1", "both"), "x")
	for _, key := range []v1alpha1.InstanceKey{both, ofExport(keyOf("c1", "consumer"), "y"), ofExport(keyOf("c2", "export"), "x")} {
		q.Add(key, resync, 0)
	}
	gets(t, "at first", q, "both")
	sleeping := awaitKeys(q, 1)
	q.Done(both)
	asking := awaitKeys(q, 1)
	got := []string{<-sleeping, <-asking}
	if slices.Sort(got); !slices.Equal(got, []string{"consumer", "export"}) {
		t.Errorf("workers get %v", got)
	}
}

func TestAWorkerIsWokenForAKeyThatAnEventSetsFree(t *testing.T) {
	q := New[trigger](Slots{2, 2, 1})
	defer q.ShutDown()
	q.Add(keyOf("c1", "runs"), resync, 0)
	q.Add(keyOf("c2", "waits"), resync, 0)
	gets(t, "at first", q, "runs")
	got := awaitKeys(q, 1)
	q.Add(keyOf("c2", "waits"), event, 0)
	if name := <-got; name != "waits" {
		t.Errorf("a worker gets %s", name)
	}
}

func TestAKeyIsWithOneWorkerAtATime(t *testing.T) {
	q := New[trigger](manySlots)
	key := keyOf("c", "a")
	q.Add(key, event, 0)
	gets(t, "at first", q, "a")
	q.Add(key, resync, 0)
	gets(t, "while a worker has it", q)
	q.Done(key)
	gets(t, "once the worker is done", q, "a")
	q.Done(key)
	if !q.IsIdle() || len(q.entries) != 0 {
		t.Error("something is left of a key that nobody asks for")
	}
}

// TestAnEventLeavesADelayedPassWhereItIs has an event that may only be the echo of krop's own write.
func TestAnEventLeavesADelayedPassWhereItIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New[trigger](manySlots)
		defer q.ShutDown()
		key := keyOf("c", "a")
		q.Add(key, resync, time.Hour)
		gets(t, "during the delay", q)
		q.Add(key, event, 0)
		if _, why, _ := q.Get(); why != event {
			t.Errorf("the trigger is %v, want only the event's", why)
		}
		q.Done(key)
		gets(t, "after the event", q)
		time.Sleep(time.Hour)
		synctest.Wait()
		gets(t, "after the delay", q, "a")
	})
}

func TestAPassReplacesADelayedOne(t *testing.T) {
	q := New[trigger](manySlots)
	defer q.ShutDown()
	key := keyOf("c", "a")
	q.Add(key, resync, time.Hour)
	q.Add(key, event, 0)
	gets(t, "with the event", q, "a")
	if both := q.DropDelayed(key, event); both != event|resync {
		t.Errorf("the trigger is %v, want both", both)
	}
	q.Done(key)
	if len(q.entries) != 0 {
		t.Error("the delay goes on")
	}
}

func TestTheShorterOfTwoDelaysCounts(t *testing.T) {
	q := New[trigger](manySlots)
	defer q.ShutDown()
	q.Add(keyOf("c", "a"), resync, time.Hour)
	q.Add(keyOf("c", "a"), resync, time.Millisecond)
	q.Add(keyOf("c", "a"), resync, time.Hour)
	if key, _, _ := q.Get(); key.Name != "a" {
		t.Errorf("a worker gets %v", key)
	}
}
