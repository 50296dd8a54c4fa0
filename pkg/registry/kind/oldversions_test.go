package kind

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	apiruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/storage"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// storeCostly stores a widget with so many small maps, of 350 bytes each, and with more labels than the cache keeps.
func storeCostly(t *testing.T, store *Store, name string, number, maps int) (key string) {
	t.Helper()
	object := decoded(store.Kind, name, with(slices.Repeat([]any{map[string]any{"name": "a"}}, maps), "spec", "ports"))
	all := labels.Set{"number": strconv.Itoa(number), "even": strconv.FormatBool(number%2 == 0)}
	for i := range 100 {
		all[fmt.Sprint("label", i)] = "x"
	}
	object.SetLabels(all)
	object.SetNamespace(namespace)
	object.SetAnnotations(map[string]string{clusterAnnotation: one.String()})
	data, err := object.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	key = etcd.DefaultPrefix + store.Main.KeyRootFunc(in(t.Context(), one, namespace)) + name
	if _, err := backend.Client().KV.Put(t.Context(), key, string(data)); err != nil {
		t.Fatal(err)
	}
	return key
}

func liveMiB() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc >> 20)
}

func TestOldVersionsLeaveMemoryAndCanStillBeRead(t *testing.T) {
	const versions, maps = 40, 10_000 // 140 MiB
	store := newStore(t, newKind(t, definition(t, newGroup())))
	ctx, before := in(t.Context(), one, namespace), liveMiB()
	var seen []string
	for i := range versions {
		key := storeCostly(t, store, "a", i, maps)
		seen = append(seen, listAll(t, ctx, store, "").GetResourceVersion())
		if i >= versions/2 {
			if _, err := backend.Client().KV.Delete(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
	}
	if grown := liveMiB() - before; grown > 70 {
		t.Errorf("old versions take %d MiB", grown)
	}

	even := labels.SelectorFromSet(labels.Set{"even": "true"})
	exact, err := store.Main.List(ctx, &internalversion.ListOptions{ResourceVersion: seen[6], ResourceVersionMatch: metav1.ResourceVersionMatchExact, LabelSelector: even})
	if err != nil {
		t.Fatal(err)
	}
	if items := exact.(*unstructured.UnstructuredList).Items; len(items) != 1 || items[0].GetLabels()["number"] != "6" {
		t.Errorf("listed %d objects, want version 6", len(items))
	}
	watcher, err := store.Main.Watch(ctx, &internalversion.ListOptions{ResourceVersion: seen[0], LabelSelector: even})
	if err != nil {
		t.Fatal(err)
	}
	defer watcher.Stop()
	for i, want := range []string{"DELETED 0", "ADDED 2", "DELETED 2", "ADDED 4"} {
		select {
		case event := <-watcher.ResultChan():
			if event.Type == watch.Error {
				t.Fatal(event.Object)
			}
			object := event.Object.(*unstructured.Unstructured)
			got := fmt.Sprint(event.Type, " ", object.GetLabels()["number"])
			if got != want || revision(t, object.GetResourceVersion()) <= revision(t, seen[i]) {
				t.Errorf("got %s at %s, want %s after %s", got, object.GetResourceVersion(), want, seen[i])
			}
		case <-time.After(patience):
			t.Fatal("no event")
		}
	}
}

func TestALargeKindIsReadInPagesAndKeptOnce(t *testing.T) {
	const objects = 150
	group := newGroup()
	store := newStore(t, newKind(t, definition(t, group)))
	ctx := in(t.Context(), one, namespace)
	for i := range objects {
		storeCostly(t, store, fmt.Sprintf("w%03d", i), i, 200)
	}
	cached := listAll(t, ctx, store, listAll(t, ctx, store, "").GetResourceVersion())
	counter := count(t, group)
	uncached := listAll(t, etcd.WithoutCache(ctx), store, "")
	if pages := counter.lists.Load(); pages != 3 {
		t.Errorf("%d pages, want 3", pages)
	}
	for how, list := range map[string]*unstructured.UnstructuredList{"etcd": uncached, "second store": listAll(t, ctx, newStore(t, store.Kind), "0")} {
		if !slices.EqualFunc(list.Items, cached.Items, func(a, b unstructured.Unstructured) bool {
			return reflect.ValueOf(a.Object).Pointer() == reflect.ValueOf(b.Object).Pointer()
		}) {
			t.Errorf("%s: the objects are not the cached ones", how)
		}
	}
	for _, selector := range []labels.Set{nil, {"even": "true"}, {"even": "false"}, {"even": "none"}} {
		for _, limit := range []int64{64, 75} {
			options := internalversion.ListOptions{Limit: limit, LabelSelector: selector.AsSelector(), ResourceVersion: cached.GetResourceVersion()}
			for more := true; more; more = options.Continue != "" {
				want, err := store.Main.List(ctx, &options)
				if err != nil {
					t.Fatal(err)
				}
				if got, err := store.Main.List(etcd.WithoutCache(ctx), &options); err != nil || !reflect.DeepEqual(got, want) {
					t.Fatalf("%+v: etcd's page differs from the cache's: %v", options, err)
				}
				options.ResourceVersion, options.Continue = "", want.(*unstructured.UnstructuredList).GetContinue()
			}
		}
	}
}

func TestLargeWritesLeaveNoBacklogOfEvents(t *testing.T) {
	store := newStore(t, newKind(t, definition(t, newGroup())))
	ctx := in(t.Context(), one, namespace)
	key, stored := store.Main.KeyRootFunc(ctx)+"a", store.Main.Storage.Storage
	object := decoded(store.Kind, "a", with(slices.Repeat([]any{map[string]any{"name": "a"}}, 2000), "spec", "ports"))
	object.SetNamespace(namespace)
	object.SetAnnotations(map[string]string{clusterAnnotation: one.String()})
	written := &unstructured.Unstructured{}
	isCached := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if cached := listAll(t, ctx, store, "0").GetResourceVersion(); revision(t, cached) < revision(t, written.GetResourceVersion()) {
			t.Errorf("the cache is at %s after the write of %s", cached, written.GetResourceVersion())
		}
	}
	label := storage.SimpleUpdate(func(old apiruntime.Object) (apiruntime.Object, error) {
		old.(*unstructured.Unstructured).SetLabels(labels.Set{"edited": "yes"})
		return old, nil
	})
	isCached(stored.Create(ctx, key, object, written, 0))
	isCached(stored.GuaranteedUpdate(ctx, key, written, false, nil, label, nil))
	isCached(stored.Delete(ctx, key, written, nil, storage.ValidateAllObjectFunc, nil, storage.DeleteOptions{}))
}
