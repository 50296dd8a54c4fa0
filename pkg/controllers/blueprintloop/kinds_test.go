package blueprintloop_test

import (
	"context"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// definitions are the watches of what defines kinds, handed over to a test.
type definitions struct {
	watches chan *definitionsWatch
}

type definitionsWatch struct {
	handle func(watch.EventType, metav1.Object)
	ended  <-chan struct{}
}

func (d *definitions) WatchAll(ctx context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error {
	d.watches <- &definitionsWatch{handle, ctx.Done()}
	<-ctx.Done()
	return nil
}

func (d *definitions) Denied(_ context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ []plane.Right) ([]plane.Right, error) {
	return nil, nil
}

func (w *definitionsWatch) tell(event watch.EventType, name string) {
	definition := &unstructured.Unstructured{Object: map[string]any{}}
	definition.SetName(name)
	w.handle(event, definition)
}

func (w *definitionsWatch) synced() { w.handle(watch.Bookmark, nil) }

// following is a controller over one blueprint, and the watch of its workspace's definitions, which has listed what is there.
func following(t *testing.T, uses string, target v1alpha1.Target) (*kindwatch.Watcher, *looks, *shelf, *definitionsWatch) {
	t.Helper()
	sources := &definitions{watches: make(chan *definitionsWatch, 2)}
	kinds := kindwatch.New(func(v1alpha1.HostKey) kindwatch.Sources { return sources }, map[v1alpha1.Target][]schema.GroupVersionResource{target: {kindwatch.CustomResourceDefinitions}})
	seen := newLooks()
	shelf, _ := startBlueprints(t, script{
		kinds: kinds,
		uses: func(_ v1alpha1.InstanceKey, on v1alpha1.Target, group string) bool {
			return on == target && (group == uses || group == "")
		},
		reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) { return seen.at(key.Name) < 1000, nil },
	})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 1)
	watch := <-sources.watches
	watch.tell("ADDED", "gadgets.example.org")
	watch.synced()
	seen.await(t, 1) // what changed before the watch began
	return kinds, seen, shelf, watch
}

func TestBlueprintsAreReconciledUntilAChangedKindHasSettled(t *testing.T) {
	t.Parallel()
	for _, target := range []v1alpha1.Target{v1alpha1.TargetProvider, v1alpha1.TargetHost} {
		t.Run(string(target), func(t *testing.T) {
			kinds, seen, _, planeResource := following(t, "example.org", target)
			used := engine.UsedKinds{{Target: target, GVK: schema.GroupVersionKind{Group: "example.org"}}}
			if _, recently := kinds.Changed("", used); recently {
				t.Error("what was there from the start is called a change")
			}
			planeResource.tell(watch.Modified, "gadgets.example.org")
			seen.await(t, 4) // at once, and again and again
			if _, recently := kinds.Changed("", used); !recently {
				t.Error("the change is not remembered")
			}
			for _, other := range []engine.UsedKind{{Target: target, GVK: schema.GroupVersionKind{Group: "other.org"}}, {Target: "nowhere", GVK: used[0].GVK}} {
				if _, recently := kinds.Changed("", engine.UsedKinds{other}); recently {
					t.Errorf("%v is called changed", other)
				}
			}
		})
	}
}

func TestChangeOfAKindThatNobodyUsesIsLeftAlone(t *testing.T) {
	t.Parallel()
	_, seen, _, planeResource := following(t, "example.org", v1alpha1.TargetProvider)
	planeResource.tell(watch.Deleted, "gadgets.other.org")
	planeResource.tell(watch.Deleted, "gadgets.example.org")
	seen.await(t, 1)
	if count := seen.at("widgets"); count != 4 { // this one included
		t.Errorf("looked at %d times, want 3", count-1)
	}
}

func TestWorkspaceWithoutBlueprintsIsNotFollowed(t *testing.T) {
	t.Parallel()
	_, seen, shelf, planeResource := following(t, "", v1alpha1.TargetProvider)
	seen.mutex.Lock()
	seen.count["widgets"] = 1000 // it is gone at the next look
	seen.mutex.Unlock()
	shelf.tell(watch.Deleted, "widgets")
	select {
	case <-planeResource.ended:
	case <-time.After(10 * time.Second):
		t.Fatal("the watch goes on")
	}
}

func TestWorkspaceOfABlueprintThatIsCreatedAgainDuringItsDeletionIsWatched(t *testing.T) {
	t.Parallel()
	sources := &definitions{watches: make(chan *definitionsWatch, 3)}
	looking, made := make(chan struct{}), make(chan struct{})
	seen := newLooks()
	shelf, _ := startBlueprints(t, script{
		kinds: kindwatch.New(func(v1alpha1.HostKey) kindwatch.Sources { return sources }, map[v1alpha1.Target][]schema.GroupVersionResource{v1alpha1.TargetProvider: {kindwatch.CustomResourceDefinitions}}),
		uses:  func(v1alpha1.InstanceKey, v1alpha1.Target, string) bool { return true },
		reconcile: func(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
			if seen.at(key.Name) != 2 {
				return true, nil
			}
			close(looking)
			<-made
			return false, nil // as it was when it was read
		},
	})
	shelf.tell(watch.Added, "widgets")
	seen.await(t, 1)
	first := <-sources.watches
	shelf.tell(watch.Deleted, "widgets")
	<-looking
	shelf.tell(watch.Added, "widgets")
	shelf.tell(watch.Bookmark, "") // means nothing, and is taken once the one before has been taken up
	close(made)
	<-first.ended
	select {
	case again := <-sources.watches:
		seen.await(t, 2) // that it was gone, and that it is there
		again.synced()
		seen.await(t, 1)
	case <-time.After(10 * time.Second):
		t.Fatal("the workspace of the new one is not followed")
	}
}
