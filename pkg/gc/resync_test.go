package gc

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// longestPeriod is safely more than one period of the resync.
const longestPeriod = DefaultResync + DefaultResync/4

func readyInstance(name string) *unstructured.Unstructured {
	ready := instance("c", name, name, v1alpha1.ComposedResource{ID: "ignored"}, v1alpha1.ComposedResource{
		ID: "secret", Target: v1alpha1.TargetProvider, APIVersion: "v1", Resource: "secrets", Namespace: "default", Name: name, UID: uidOf("of-" + name),
	})
	_ = unstructured.SetNestedField(ready.Object, string(v1alpha1.SummaryActive), "status", "state")
	_ = unstructured.SetNestedField(ready.Object, int64(1), "status", "composition", "graphRevision")
	return ready
}

// startWithCache has ready instances. liveReads counts the passes of each for which earlier children were too old.
func startWithCache(t *testing.T, instances int) (b *bed, liveReads func() map[string]int) {
	t.Helper()
	b = newBed()
	cache := childcache.New(childcache.DefaultBytes)
	b.config.Resync, b.config.Cache = DefaultResync, cache
	var guard sync.Mutex
	counts := map[string]int{}
	b.composer.apply = func(request compose.Request) (*compose.Result, error) {
		guard.Lock()
		defer guard.Unlock()
		if now := cache.Now(); cache.Since(request.Instance) > now {
			counts[request.Instance.GetName()]++
		}
		return &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}}, nil
	}
	for i := range instances {
		b.stored.put(readyInstance(strconv.Itoa(i)))
	}
	b.start(t, testProgram("v1", secretNode))
	return b, func() map[string]int {
		guard.Lock()
		defer guard.Unlock()
		return maps.Clone(counts)
	}
}

// passesIn counts those of each instance while the time goes by.
func (b *bed) passesIn(period time.Duration) map[string]int {
	before, counts := len(b.composer.passes()), map[string]int{}
	time.Sleep(period)
	for _, pass := range b.composer.passes()[before:] {
		counts[pass[len("v1 "):]]++
	}
	return counts
}

func TestTheResyncReadsLiveAndLessOftenForManyInstances(t *testing.T) {
	for instances, want := range map[int]struct{ least, most int }{manyInstances - 1: {periodsPerRead, 9}, manyInstances: {1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			b, liveReads := startWithCache(t, instances)
			passes := slices.Collect(maps.Values(b.passesIn((periodsPerRead + 1) * longestPeriod)))
			if len(passes) != instances || slices.Min(passes) <= periodsPerRead {
				t.Errorf("passes of %d instances: %v", instances, passes)
			}
			if live := slices.Collect(maps.Values(liveReads())); len(live) != instances || slices.Min(live) < want.least || slices.Max(live) > want.most {
				t.Errorf("live reads of %d instances: %v, want %+v", instances, live, want)
			}
		})
	}
}

// oneChild answers each request with a list.
type oneChild struct{ lists *atomic.Int32 }

func (c oneChild) RoundTrip(*http.Request) (*http.Response, error) {
	c.lists.Add(1)
	const list = `{"metadata":{"resourceVersion":"1"},"items":[{"metadata":{"name":"a","resourceVersion":"1"}}]}`
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(list))}, nil
}

func TestTheChildrenOfManyInstancesAreListedInEachPeriod(t *testing.T) {
	own := engine.BlueprintLabel(testProgram("v1").Blueprint)
	for name, test := range map[string]struct {
		instances int
		blueprint string
		lists     int32
	}{
		"many instances":    {manyInstances, own, 2},
		"few instances":     {manyInstances - 1, own, 1},
		"another blueprint": {manyInstances, "other", 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, _ := startWithCache(t, test.instances)
				var lists atomic.Int32
				client, err := rest.UnversionedRESTClientFor(metadata.ConfigFor(&rest.Config{Host: "http://127.0.0.1", Transport: oneChild{&lists}}))
				if err != nil {
					t.Fatal(err)
				}
				of := childcache.Selection{Scope: childcache.Scope{GVR: testGVR}, Labels: labels.Set{v1alpha1.LabelBlueprint: test.blueprint}.AsSelector()}
				if _, err := b.config.Cache.Source(of, client.Get).ListWithContext(t.Context(), metav1.ListOptions{}); err != nil {
					t.Fatal(err)
				}
				for half, want := range []int32{1, test.lists} {
					time.Sleep(longestPeriod / 2)
					if cached := b.config.Cache.Get(of.Scope, childcache.Name{Name: "a"}, 0); cached == nil || lists.Load() != want {
						t.Errorf("after half %d of a period, there were %d lists, and the cache has %v", half+1, lists.Load(), cached)
					}
				}
			})
		})
	}
}

func TestAStartWaitsForTheListOfChildren(t *testing.T) {
	of := planeResource{target: v1alpha1.TargetProvider, gvr: testGVR}
	for name, test := range map[string]struct {
		happen       func(*bed)
		passed, live int
	}{
		"the first sight of a binding": {func(b *bed) {
			b.Handle(kcp.Event{Type: kcp.BindingAdded, Export: testKey("c", "0").Export, Cluster: "c"})
		}, 0, 0},
		"the list":                {func(b *bed) { b.sources.tell(of, watch.Bookmark, nil) }, 3, 0},
		"no list":                 {func(*bed) { time.Sleep(listPatience) }, 3, 0},
		"a child's change":        {func(b *bed) { b.sources.tell(of, watch.Modified, child("1", "of-1", "100", "c", "1")) }, 1, 0},
		"another replica's write": {func(b *bed) { b.stored.put(readyInstance("1")) }, 1, 1},
		"a change of claims": {func(b *bed) {
			b.Handle(kcp.Event{Type: kcp.BindingChanged, Export: testKey("c", "0").Export, Cluster: "c"})
		}, 3, 3},
		"any other urgent trigger": {func(b *bed) { b.Enqueue(testKey("c", "1")) }, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, liveReads := startWithCache(t, 3)
				time.Sleep(time.Second)
				test.happen(b)
				time.Sleep(time.Second)
				if passes := slices.Compact(slices.Sorted(slices.Values(b.composer.passes()))); len(passes) != test.passed || len(liveReads()) != test.live {
					t.Errorf("passes: %v, live: %v", passes, liveReads())
				}
			})
		})
	}
}

func TestTheInstancesOfANamespaceHaveTheirPassesTogetherAndTheirReadsApart(t *testing.T) {
	slots, periodsOfReads := sets.New[uint64](), sets.New[uint64]()
	for i := range 100 {
		key := v1alpha1.InstanceKey{Export: v1alpha1.ExportKey{Name: fmt.Sprint("api", i%10)}, Cluster: "shop", Namespace: "team", Name: fmt.Sprint(i)}
		var passes, reads int
		for slot := range uint64(resyncSlots * periodsPerRead) {
			if !isDue(key, 10, slot) {
				continue
			}
			passes++
			slots.Insert(slot % resyncSlots)
			if isReadDue(key, slot) {
				reads++
				periodsOfReads.Insert(slot / resyncSlots)
			}
		}
		if passes != periodsPerRead || reads != 1 {
			t.Fatalf("%d passes and %d live reads in %d periods", passes, reads, periodsPerRead)
		}
	}
	if slots.Len() != 1 || periodsOfReads.Len() == 1 {
		t.Errorf("passes in the slots %v, and reads in the periods %v", sets.List(slots), sets.List(periodsOfReads))
	}
}

func TestNoMoreThanAPeriodLiesBetweenTwoTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const instances = 3 * instancesPerSlot
		b, _ := startWithCache(t, instances)
		time.Sleep(time.Minute)
		for range 4 {
			if passes := b.passesIn(DefaultResync); len(passes) != instances {
				t.Fatalf("%d of %d instances have had a pass", len(passes), instances)
			}
			time.Sleep(DefaultResync/4 + time.Second)
		}
	})
}
