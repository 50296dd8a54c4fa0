package informer_test

import (
	"context"
	"errors"
	goruntime "runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
)

// patience is only used up if a test fails.
const patience = time.Minute

// stored are blueprints of one name in a real etcd, with a watch that a test can interrupt.
type stored struct {
	informer.Source
	t       *testing.T
	records *registry.Records
	outage  sync.Mutex
	expired atomic.Bool
	watches chan watch.Interface
}

func store(t *testing.T) *stored {
	t.Helper()
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	must(t, err)
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	must(t, err)
	t.Cleanup(backend.Close)
	definition, err := manifests.Blueprint()
	must(t, err)
	of, err := kind.New(definition)
	must(t, err)
	objects, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home"})
	must(t, err)
	t.Cleanup(objects.Destroy)
	must(t, objects.WaitReady(t.Context()))
	records := registry.NewRecords(v1alpha1.ExportKey{}, objects, &registry.Locks{})
	return &stored{Source: records.ListerWatcher(), t: t, records: records, watches: make(chan watch.Interface, 10)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *stored) ListWithContext(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	s.outage.Lock()
	defer s.outage.Unlock()
	if s.expired.Swap(false) {
		return nil, apierrors.NewServiceUnavailable("the cache is being filled")
	}
	return s.Source.ListWithContext(ctx, options)
}

func (s *stored) WatchWithContext(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	if s.expired.Load() {
		return nil, apierrors.NewResourceExpired("too old")
	}
	watcher, err := s.Source.WatchWithContext(ctx, options)
	if err == nil {
		s.watches <- watcher
	}
	return watcher, err
}

// unseen makes changes that no watch tells of. The first list after them fails.
func (s *stored) unseen(change func()) {
	watcher := <-s.watches
	s.outage.Lock()
	defer s.outage.Unlock()
	s.expired.Store(true)
	watcher.Stop()
	change()
}

func (s *stored) create(workspace string) {
	s.t.Helper()
	object := &unstructured.Unstructured{}
	must(s.t, object.UnmarshalJSON([]byte(`{"apiVersion": "krop.opendefense.cloud/v1alpha1", "kind": "ResourceGraphDefinition",
		"metadata": {"name": "widgets"}, "spec": {"schema": {"apiVersion": "v1", "kind": "Widget"}}}`)))
	v1alpha1.Annotate(object, v1alpha1.AnnotationCluster, workspace)
	must(s.t, s.records.Create(s.t.Context(), object))
}

func (s *stored) remove(workspace logicalcluster.Name) {
	s.t.Helper()
	must(s.t, s.records.Delete(s.t.Context(), v1alpha1.InstanceKey{Cluster: workspace, Name: "widgets"}))
}

// calls is a Handler and an Index that names each object by its workspace.
type calls struct {
	made chan string
	last atomic.Pointer[weak.Pointer[unstructured.Unstructured]]
}

func (c *calls) Decode(object *unstructured.Unstructured) string {
	c.last.Store(new(weak.Make(object)))
	return logicalcluster.From(object).String()
}

func (c *calls) Put(workspace string)                       { c.made <- "put " + workspace }
func (c *calls) Gone(workspace string)                      { c.made <- "gone " + workspace }
func (c *calls) Synced()                                    { c.made <- "synced" }
func (c *calls) Added(object *unstructured.Unstructured)    { c.made <- "added " + c.Decode(object) }
func (c *calls) Modified(object *unstructured.Unstructured) { c.made <- "modified " + c.Decode(object) }
func (c *calls) Deleted(object *unstructured.Unstructured)  { c.made <- "deleted " + c.Decode(object) }
func (c *calls) Interrupted()                               { c.made <- "interrupted" }
func (c *calls) Listed()                                    { c.made <- "listed" }

// want takes the next calls, which may come in any order.
func (c *calls) want(t *testing.T, wanted ...string) {
	t.Helper()
	for left := sets.New(wanted...); len(left) > 0; {
		select {
		case got := <-c.made:
			if !left.Has(got) {
				t.Fatalf("got %q, want %q", got, sets.List(left))
			}
			left.Delete(got)
		case <-time.After(patience):
			t.Fatalf("no call, want %q", sets.List(left))
		}
	}
}

// follow runs until the test ends.
func follow(t *testing.T, run func(*calls) error) *calls {
	seen, ended := &calls{made: make(chan string, 100)}, make(chan error)
	go func() { ended <- run(seen) }()
	t.Cleanup(func() {
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
	})
	return seen
}

func TestAnInformerKeepsWorkspacesApartAndFindsWhatItHasMissed(t *testing.T) {
	s := store(t)
	s.create("one")
	s.create("two")
	seen := follow(t, func(seen *calls) error { return informer.Run(t.Context(), s, seen) })
	seen.want(t, "put one", "put two")
	seen.want(t, "synced")
	s.remove("one")
	seen.want(t, "gone one")
	s.unseen(func() {
		s.remove("two")
		s.create("three")
	})
	seen.want(t, "gone two", "put three")
	s.create("four")
	seen.want(t, "put four")
}

func TestWhatIsMissingFromAListIsNotDeleted(t *testing.T) {
	s := store(t)
	s.create("one")
	s.create("two")
	seen := follow(t, func(seen *calls) error { return informer.Reflect(t.Context(), s, seen) })
	seen.want(t, "added one", "added two")
	seen.want(t, "listed")
	s.unseen(func() { s.remove("one") })
	for _, call := range []string{"interrupted", "interrupted", "added two", "listed"} {
		seen.want(t, call)
	}
	s.remove("two")
	seen.want(t, "deleted two")
}

func TestReflectKeepsNoObject(t *testing.T) {
	s := store(t)
	seen := follow(t, func(seen *calls) error { return informer.Reflect(t.Context(), s, seen) })
	seen.want(t, "listed")
	s.create("one")
	seen.want(t, "added one")
	first := seen.last.Load()
	s.create("two") // no goroutine has the first event any more
	seen.want(t, "added two")
	poll.Within(patience).Holds(t, "the object of an event is collected", func() bool {
		goruntime.GC()
		return first.Value() == nil
	})
}
