package gc

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/internal/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// shelf is stored blueprints, with a watch that a test scripts.
type shelf struct{ events chan watch.Event }

func (s *shelf) Watch(ctx context.Context, handle func(watch.EventType, *unstructured.Unstructured)) error {
	for {
		select {
		case event := <-s.events:
			object, _ := event.Object.(*unstructured.Unstructured)
			handle(event.Type, object)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *shelf) tell(event watch.EventType, name string) {
	blueprint := &unstructured.Unstructured{Object: map[string]any{}}
	blueprint.SetName(name)
	s.events <- watch.Event{Type: event, Object: blueprint}
}

// startBlueprints runs the controller until the test ends, or stop is called, which returns when Run has.
func startBlueprints(t *testing.T, config BlueprintConfig) (stored *shelf, stop func()) {
	t.Helper()
	stored = &shelf{events: make(chan watch.Event)}
	config.Stored = stored
	config.KeyOf = func(blueprint *unstructured.Unstructured) v1alpha1.InstanceKey {
		return v1alpha1.InstanceKey{Name: blueprint.GetName()}
	}
	if config.Loaded == nil {
		config.Loaded = func() {}
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = NewBlueprintController(config).Run(ctx)
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	return stored, stop
}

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
	shelf, _ := startBlueprints(t, BlueprintConfig{
		Expect: func(stored *unstructured.Unstructured) { expected.at(stored.GetName()) },
		Ensure: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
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
	shelf, _ := startBlueprints(t, BlueprintConfig{Ensure: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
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
	shelf, _ := startBlueprints(t, BlueprintConfig{Ensure: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
		seen.at(key.Name)
		return true, nil
	}})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 1)
	shelf.events <- watch.Event{Type: watch.Bookmark} // a list without it
	seen.await(t, 1)
}

func TestBlueprintsAreReconciledWithoutAnyEvent(t *testing.T) {
	t.Parallel()
	seen := newLooks()
	shelf, _ := startBlueprints(t, BlueprintConfig{Resync: 10 * time.Millisecond, Ensure: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
		seen.at(key.Name)
		return true, nil
	}})
	shelf.events <- watch.Event{Type: watch.Bookmark} // the start is over
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 3)
}

func TestPanicOverOneBlueprintIsRetriedAndLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	seen, loaded := newLooks(), make(chan struct{})
	shelf, _ := startBlueprints(t, BlueprintConfig{Loaded: func() { close(loaded) }, Ensure: func(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) {
		if _, bounded := ctx.Deadline(); !bounded {
			t.Error("nothing bounds the look at a blueprint")
		}
		if seen.at(key.Name) <= 2 && key.Name == "broken" {
			panic("a compiler's mistake")
		}
		return true, nil
	}})
	shelf.tell(watch.Added, "broken")
	shelf.tell(watch.Added, "sound")
	shelf.events <- watch.Event{Type: watch.Bookmark}
	<-loaded
	seen.await(t, 4) // three times the broken one, once the other
}

func TestRunOfBlueprintsReturnsAfterItsWorkers(t *testing.T) {
	t.Parallel()
	begun, ended := make(chan struct{}), false
	shelf, stop := startBlueprints(t, BlueprintConfig{Ensure: func(ctx context.Context, _ v1alpha1.InstanceKey) (bool, error) {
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
	shelf, _ := startBlueprints(t, BlueprintConfig{
		Ensure: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
			if seen.at(key.Name); key.Name != "widgets" {
				<-busy
			}
			return true, nil
		},
		RollOut: func(_ context.Context, key v1alpha1.InstanceKey) error {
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

// TestBlueprintsAreServedAfterAStartBeforeAnyIsPublished has some that are loaded before all are listed, and workspaces that don't answer.
func TestBlueprintsAreServedAfterAStartBeforeAnyIsPublished(t *testing.T) {
	t.Parallel()
	const stored = 5
	served, ensured := newLooks(), make(chan int32, 10*stored)
	var count atomic.Int32
	shelf, _ := startBlueprints(t, BlueprintConfig{
		Load: func(_ context.Context, key v1alpha1.InstanceKey) error {
			count.Add(1)
			served.at(key.Name)
			return nil
		},
		Ensure: func(ctx context.Context, _ v1alpha1.InstanceKey) (bool, error) {
			ensured <- count.Load()
			<-ctx.Done()
			return true, ctx.Err()
		},
	})
	for i := range stored {
		shelf.tell(watch.Added, fmt.Sprint("widgets", i))
		served.await(t, 1)
	}
	shelf.events <- watch.Event{Type: watch.Bookmark}
	if before := <-ensured; before != stored {
		t.Errorf("one was published when %d of %d were served", before, stored)
	}
}
