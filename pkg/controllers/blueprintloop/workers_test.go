package blueprintloop_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
)

// looks counts how often each blueprint was looked at.
type looks struct {
	mutex sync.Mutex
	count map[string]int
	total chan struct{}
}

func newLooks() *looks { return &looks{count: map[string]int{}, total: make(chan struct{}, 1000)} }

func (l *looks) at(name string) int {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.count[name]++
	l.total <- struct{}{}
	return l.count[name]
}

func (l *looks) await(t *testing.T, count int) {
	t.Helper()
	for range count {
		select {
		case <-l.total:
		case <-time.After(10 * time.Second):
			t.Fatal("the blueprint was not looked at again")
		}
	}
}

// TestBlueprintIsExpectedWhileWorkersAreBusy has all workers busy with blueprints that take their time.
func TestBlueprintIsExpectedWhileWorkersAreBusy(t *testing.T) {
	t.Parallel()
	seen, expected, busy := newLooks(), newLooks(), make(chan struct{})
	shelf, _ := startBlueprints(t, script{
		expect: func(stored *unstructured.Unstructured) { expected.at(stored.GetName()) },
		reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
			seen.at(key.Name)
			<-busy
			return true, nil
		},
	})
	for i := range blueprintloop.Workers {
		shelf.tell(watch.Added, fmt.Sprint("slow", i))
	}
	seen.await(t, blueprintloop.Workers)
	shelf.tell(watch.Added, "widgets")
	expected.await(t, blueprintloop.Workers+1)
	close(busy)
	seen.await(t, 1)
}

func TestBlueprintThatWasDeletedElsewhereIsReconciled(t *testing.T) {
	t.Parallel()
	seen := newLooks()
	shelf, _ := startBlueprints(t, script{reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
		return seen.at(key.Name) == 1, nil
	}})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 1)
	shelf.tell(watch.Deleted, "widgets")
	seen.await(t, 1)
}

func TestBlueprintThatWasDeletedDuringACutOfTheWatchIsReconciled(t *testing.T) {
	t.Parallel()
	seen := newLooks()
	shelf, _ := startBlueprints(t, script{reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
		seen.at(key.Name)
		return true, nil
	}})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 1)
	shelf.cut() // the next list lacks it
	seen.await(t, 1)
}

func TestBlueprintsAreReconciledWithoutAnyEvent(t *testing.T) {
	t.Parallel()
	seen := newLooks()
	shelf, _ := startBlueprints(t, script{resync: 10 * time.Millisecond, reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
		seen.at(key.Name)
		return true, nil
	}})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 3)
}

func TestPanicOverOneBlueprintIsRetriedAndLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	seen := newLooks()
	look := func(ctx context.Context, key v1alpha1.InstanceKey) error {
		if _, bounded := ctx.Deadline(); !bounded {
			t.Error("nothing bounds the look at a blueprint")
		}
		if seen.at(key.Name) <= 2 && key.Name == "broken" {
			panic("a compiler's mistake")
		}
		return nil
	}
	shelf, _ := startBlueprints(t, script{
		listed: []string{"broken", "sound"}, load: look,
		reconcile: func(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) { return true, look(ctx, key) },
	})
	<-shelf.loaded
	seen.await(t, 5) // three times the broken one, twice the other
}

func TestRunOfBlueprintsReturnsAfterItsWorkers(t *testing.T) {
	t.Parallel()
	begun, ended := make(chan struct{}), false
	shelf, stop := startBlueprints(t, script{reconcile: func(ctx context.Context, _ v1alpha1.InstanceKey) (bool, error) {
		close(begun)
		<-ctx.Done()
		time.Sleep(20 * time.Millisecond) // what it does to end in order
		ended = true
		return true, nil
	}})
	shelf.tell(watch.Added, "widgets")
	<-begun
	stop()
	if !ended {
		t.Error("returned while a worker was at work")
	}
}

// TestARolloutGoesOnWhileWorkersAreBusy has all workers busy with blueprints. What a rollout writes into a status leads to no further work
// for them.
func TestARolloutGoesOnWhileWorkersAreBusy(t *testing.T) {
	t.Parallel()
	seen, moved, busy := newLooks(), newLooks(), make(chan struct{})
	defer close(busy)
	shelf, _ := startBlueprints(t, script{
		reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
			if seen.at(key.Name); key.Name != "widgets" {
				<-busy
			}
			return true, nil
		},
		follow: func(_ context.Context, key v1alpha1.InstanceKey) error {
			moved.at(key.Name)
			return nil
		},
	})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 1)
	for i := range blueprintloop.Workers {
		shelf.tell(watch.Added, fmt.Sprint("slow", i))
	}
	seen.await(t, blueprintloop.Workers)
	changed := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"rollout": map[string]any{"state": "Progressing"}}}}
	changed.SetName("widgets")
	shelf.events <- watch.Event{Type: watch.Modified, Object: changed}
	moved.await(t, 1)
}

func TestTheEndOfARolloutPublishesTheBlueprintAgain(t *testing.T) {
	t.Parallel()
	seen := newLooks()
	shelf, _ := startBlueprints(t, script{
		reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
			seen.at(key.Name)
			return true, nil
		},
	})
	for revision := range int64(2) {
		rollout := map[string]any{"completedRevision": revision + 1}
		changed := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"rollout": rollout}}}
		changed.SetName("widgets")
		shelf.events <- watch.Event{Type: watch.Modified, Object: changed}
		seen.await(t, 1)
	}
}

// TestBlueprintsAreServedAfterAStartBeforeAnyIsPublished has some that are loaded before all are listed, and workspaces that don't answer.
func TestBlueprintsAreServedAfterAStartBeforeAnyIsPublished(t *testing.T) {
	t.Parallel()
	const stored = 5
	served, ensured := newLooks(), make(chan int32, 10*stored)
	var count atomic.Int32
	next := make(chan struct{})
	defer close(next)
	startBlueprints(t, script{
		listed: []string{"a", "b", "c", "d", "e"},
		expect: func(*unstructured.Unstructured) { <-next },
		load: func(_ context.Context, key v1alpha1.InstanceKey) error {
			count.Add(1)
			served.at(key.Name)
			return nil
		},
		reconcile: func(ctx context.Context, _ v1alpha1.InstanceKey) (bool, error) {
			ensured <- count.Load()
			<-ctx.Done()
			return true, ctx.Err()
		},
	})
	for range stored {
		next <- struct{}{}
		served.await(t, 1)
	}
	if before := <-ensured; before != stored {
		t.Errorf("one was published when %d of %d were served", before, stored)
	}
}
