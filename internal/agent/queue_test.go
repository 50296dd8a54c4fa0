package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func at(resourceVersion string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetUID("uid")
	object.SetResourceVersion(resourceVersion)
	return object
}

// passesOf runs a queue whose passes see version 5 and end with the outcome, and returns the times of the passes.
func passesOf(t *testing.T, outcome instance.Outcome, story func(*queue)) (times []time.Duration) {
	synctest.Test(t, func(*testing.T) {
		q, began := newQueue("test"), time.Now()
		q.addLater(instance.Key{Name: "a"})
		go func() {
			for q.work(func(_ instance.Key, _ *instance.Memory, observe instance.Observer) instance.Outcome {
				observe(instance.InCluster, at("5"))
				times = append(times, time.Since(began))
				return outcome
			}) {
			}
		}()
		synctest.Wait()
		story(q)
		synctest.Wait()
		q.keys.ShutDown()
	})
	return times
}

func TestOnlyNewsCauseAPass(t *testing.T) {
	for _, c := range []struct {
		side    instance.Side
		version string
		want    int
	}{{instance.InCluster, "4", 1}, {instance.InCluster, "5", 1}, {instance.InCluster, "6", 2}, {instance.InCluster, "opaque", 2}, {instance.InWorkspace, "4", 2}} {
		times := passesOf(t, instance.Outcome{}, func(q *queue) {
			q.addKnown(instance.Key{Name: "a"}, c.side, at(c.version))
			q.addKnown(instance.Key{Name: "of another cluster"}, c.side, at("9"))
		})
		if len(times) != c.want {
			t.Errorf("%+v: %d passes", c, len(times))
		}
	}
}

func TestPassesAreRepeatedWithoutAnEvent(t *testing.T) {
	for reason, want := range map[api.Reason]struct{ least, most time.Duration }{
		"":                   {backstop / 2, backstop},
		api.ReasonForbidden:  {patientRetry, patientRetry},
		api.ReasonSyncFailed: {firstRetry, lastRetry},
		api.ReasonRejected:   {firstRetry, lastRetry},
	} {
		times := passesOf(t, instance.Outcome{Problem: api.Problem{Reason: reason}}, func(q *queue) {
			q.add(instance.Key{Name: "a"}, instance.InCluster, at("5")) // skipping this must not lose the timer
			time.Sleep(3 * backstop)
		})
		if len(times) < 4 {
			t.Errorf("%q: passes at %v", reason, times)
		}
		for i := 1; i < len(times); i++ {
			if gap := times[i] - times[i-1]; gap < want.least || gap > want.most {
				t.Errorf("%q: pass %d came after %s", reason, i, gap)
			}
		}
	}
}

func TestAChangeDoesNotWaitForTheInstancesOfTheStart(t *testing.T) {
	q := newQueue("test")
	defer q.keys.ShutDown()
	for _, name := range []string{"a", "b", "edited"} {
		q.addLater(instance.Key{Name: name})
	}
	q.add(instance.Key{Name: "new"}, instance.InCluster, at("5"))
	q.add(instance.Key{Name: "edited"}, instance.InCluster, at("6"))
	for _, want := range []string{"new", "edited", "a", "b"} {
		if key, _ := q.keys.Get(); key.Name != want {
			t.Errorf("got %s, want %s", key.Name, want)
		}
	}
}
