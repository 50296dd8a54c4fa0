package gc

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/internal/storage/storageid"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

// handedOver gives the handlers of its watches to a test.
type handedOver struct {
	blueprints chan func(watch.EventType, *unstructured.Unstructured)
	kinds      chan func(watch.EventType, metav1.Object)
}

func (h handedOver) Watch(ctx context.Context, handle func(watch.EventType, *unstructured.Unstructured)) error {
	h.blueprints <- handle
	<-ctx.Done()
	return ctx.Err()
}

func (h handedOver) WatchAll(ctx context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ schema.GroupVersionResource, handle func(watch.EventType, metav1.Object)) error {
	h.kinds <- handle
	<-ctx.Done()
	return nil
}

func (handedOver) Denied(context.Context, v1alpha1.Target, v1alpha1.ExportKey, []plane.Right) ([]plane.Right, error) {
	return nil, nil
}

func TestTheDeprecatedBlueprintControllerCallsItsFunctions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, blueprint, calls := v1alpha1.InstanceKey{Name: "widgets"}, &unstructured.Unstructured{}, make(chan string, 100)
		want := func(wanted ...string) {
			t.Helper()
			var got []string
			for time.Sleep(2 * time.Second); len(calls) > 0; {
				got = append(got, <-calls)
			}
			if !slices.Equal(got, wanted) {
				t.Errorf("got %q, want %q", got, wanted)
			}
		}
		watches := handedOver{make(chan func(watch.EventType, *unstructured.Unstructured), 1), make(chan func(watch.EventType, metav1.Object), 1)}
		kinds := NewKindWatcher(watches, map[v1alpha1.Target][]schema.GroupVersionResource{v1alpha1.TargetHost: {CustomResourceDefinitions}})
		controller := NewBlueprintController(BlueprintConfig{
			Stored: watches, Kinds: kinds,
			KeyOf:   func(*unstructured.Unstructured) v1alpha1.InstanceKey { return key },
			Expect:  func(*unstructured.Unstructured) { calls <- "expect" },
			Listed:  func() { calls <- "listed" },
			Loaded:  func() {},
			Ensure:  func(context.Context, v1alpha1.InstanceKey) (bool, error) { calls <- "ensure"; return true, nil },
			RollOut: func(context.Context, v1alpha1.InstanceKey) error { calls <- "roll out"; return nil },
			Uses:    func(v1alpha1.InstanceKey, v1alpha1.Target, string) bool { return true },
		})
		go func() { _ = controller.Run(t.Context()) }() // it only ends with the test
		stored, defined := <-watches.blueprints, <-watches.kinds

		stored(watch.Added, blueprint)
		want("expect", "ensure")
		for range 2 { // the second list follows a cut
			stored(watch.Bookmark, nil)
			want("listed", "ensure")
		}
		stored(watch.Modified, blueprint)
		want("expect", "roll out")
		controller.RollOutAfter(key, 0)
		want("roll out")
		controller.Enqueue(key)
		want("ensure")
		stored(watch.Deleted, blueprint)
		want("ensure")
		defined(watch.Bookmark, nil)
		want("ensure")
		defined(watch.Modified, &metav1.ObjectMeta{Name: "gadgets.example.org"})
		if _, recently := kinds.Changed("", engine.UsedKinds{{Target: v1alpha1.TargetHost, GVK: schema.GroupVersionKind{Group: "example.org"}}}); !recently {
			t.Error("the change of a kind is not remembered")
		}
	})
}

func TestTheDeprecatedInstallationIsThatOfTheServer(t *testing.T) {
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	defer backend.Close()
	want, err := storageid.Installation(t.Context(), backend.Client().Client, "/id")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Installation(t.Context(), backend.Client().Client, "/id"); got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
