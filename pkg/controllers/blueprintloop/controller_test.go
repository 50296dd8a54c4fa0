package blueprintloop_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
)

var widgets = v1alpha1.ExportKey{Cluster: "provider", Name: "widgets.example.org"}

// calls is a Reconciler that records what it is asked to do.
type calls chan string

func (c calls) add(what string, key v1alpha1.InstanceKey) error {
	c <- what + " " + key.Cluster.String() + "/" + key.Name
	return nil
}

func (c calls) FollowRollout(_ context.Context, key v1alpha1.InstanceKey) error {
	return c.add("follow", key)
}

func (calls) Expect(*unstructured.Unstructured)                       {}
func (calls) Listed()                                                 {}
func (calls) Loaded()                                                 {}
func (calls) StepEnds(v1alpha1.InstanceKey) (time.Duration, bool)     { return 0, false }
func (calls) Uses(v1alpha1.InstanceKey, v1alpha1.Target, string) bool { return false }

func (c calls) Load(_ context.Context, key v1alpha1.InstanceKey) error { return c.add("load", key) }

func (c calls) RollOut(_ context.Context, key v1alpha1.InstanceKey) error {
	return c.add("roll out", key)
}

func (c calls) Reconcile(_ context.Context, key v1alpha1.InstanceKey) (bool, error) {
	return true, c.add("reconcile", key)
}

// want lets a minute pass on the test's clock, and compares all calls since the last time.
func (c calls) want(t *testing.T, wanted ...string) {
	t.Helper()
	time.Sleep(time.Minute)
	var got []string
	for len(c) > 0 {
		got = append(got, <-c)
	}
	if !slices.Equal(got, wanted) {
		t.Errorf("got %q, want %q", got, wanted)
	}
}

func version(resourceVersion string, generation int64) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetName("widgets")
	object.SetResourceVersion(resourceVersion)
	object.SetGeneration(generation)
	v1alpha1.Annotate(object, v1alpha1.AnnotationCluster, widgets.Cluster.String())
	return object
}

// start runs a controller over one blueprint, and returns when that is loaded and reconciled.
func start(t *testing.T) (*blueprintloop.Queue, *watch.RaceFreeFakeWatcher, calls) {
	t.Helper()
	catalog, changes, made := &registry.Catalog{}, watch.NewRaceFreeFake(), make(calls, 100)
	catalog.Expect(widgets, "widgets")
	queue := blueprintloop.NewQueue(catalog)
	source := &cache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
			return &unstructured.UnstructuredList{Items: []unstructured.Unstructured{*version("1", 1)}}, nil
		},
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return changes, nil },
	}
	controller := blueprintloop.New(blueprintloop.Config{Queue: queue, Reconciler: made, Kinds: kindwatch.New(nil, nil), Resync: time.Hour})
	ended := make(chan error)
	go func() { ended <- controller.Run(t.Context(), source) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
	<-queue.Loaded()
	if len(made) == 0 {
		t.Error("loaded before any blueprint was tried")
	}
	made.want(t, "load provider/widgets", "reconcile provider/widgets")
	return queue, changes, made
}

func TestChangesOfAStoredBlueprintReachTheReconciler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, changes, made := start(t)
		changes.Modify(version("2", 2))
		made.want(t, "reconcile provider/widgets")
		changes.Modify(version("3", 2))
		made.want(t, "follow provider/widgets")
		changes.Action(watch.Bookmark, version("4", 0))
		made.want(t)
		changes.Delete(version("5", 2))
		made.want(t, "reconcile provider/widgets")
	})
}

func TestOtherPartsReachTheReconcilerThroughTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue, _, made := start(t)
		queue.ExportChanged(widgets)
		queue.ExportChanged(widgets)
		made.want(t, "reconcile provider/widgets")
		queue.InstancesChanged(widgets, time.Second)
		made.want(t, "roll out provider/widgets")
		queue.Handle(kcp.Event{Type: kcp.BindingAdded, Export: widgets})
		made.want(t, "reconcile provider/widgets")
		queue.Handle(kcp.Event{Type: kcp.BindingsListed, Export: widgets}) // no rollout waits for them
		queue.ExportChanged(v1alpha1.ExportKey{Cluster: "other", Name: widgets.Name})
		made.want(t)
	})
}
