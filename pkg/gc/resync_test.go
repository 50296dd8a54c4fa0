package gc

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

// unwatched has one child for each instance, by the instance's name. No event tells of their changes.
type unwatched struct {
	*sources
	guard    sync.Mutex
	children map[string]*unstructured.Unstructured
	lists    int
	answer   func(context.Context) error // instead of a list; may be nil
}

func (u *unwatched) ListChildren(ctx context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ string, _ schema.GroupVersionResource, visit func(metav1.Object)) error {
	u.guard.Lock()
	u.lists++
	listed, answer := slices.Collect(maps.Values(u.children)), u.answer
	u.guard.Unlock()
	if answer != nil {
		return answer(ctx)
	}
	for _, object := range listed {
		visit(object)
	}
	return nil
}

func (u *unwatched) locked(do func()) {
	u.guard.Lock()
	defer u.guard.Unlock()
	do()
}

// longestPeriod has the jitter of all parts of a resync.
const longestPeriod = DefaultResync + DefaultResync/4

func readyInstance(name string) *unstructured.Unstructured {
	ready := instance("c", name, name, v1alpha1.ComposedResource{ID: "ignored"}, v1alpha1.ComposedResource{
		ID: "secret", Target: v1alpha1.TargetProvider, APIVersion: "v1", Resource: "secrets", Namespace: "default", Name: name, UID: uidOf("of-" + name),
	})
	_ = unstructured.SetNestedField(ready.Object, string(v1alpha1.SummaryActive), "status", "state")
	_ = unstructured.SetNestedField(ready.Object, int64(1), "status", "composition", "graphRevision")
	return ready
}

func childOfReady(name, resourceVersion string) *unstructured.Unstructured {
	return child(name, "of-"+name, resourceVersion, "c", name)
}

// startResync returns just after the first list.
func startResync(t *testing.T, instances int, program *engine.Program) (*bed, *unwatched) {
	t.Helper()
	b := newBed()
	u := &unwatched{sources: b.sources, children: map[string]*unstructured.Unstructured{}}
	b.config.Resync, b.config.Sources = DefaultResync, u
	b.composer.apply = func(request compose.Request) (*compose.Result, error) {
		result := &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}, Seen: seenChildren{}}
		u.locked(func() {
			if live := u.children[request.Instance.GetName()]; live != nil {
				result.Seen[v1alpha1.ObjectKey{Name: live.GetName()}] = live
			}
		})
		return result, nil
	}
	for i := range instances {
		name := strconv.Itoa(i)
		b.stored.put(readyInstance(name))
		u.children[name] = childOfReady(name, "100")
	}
	b.start(t, program)
	time.Sleep(time.Minute)
	return b, u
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

func TestTheResyncListsChildrenAndRarelyReadsThoseOfSettledInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, u := startResync(t, 100, testProgram("v1", secretNode))
		passes := b.passesIn(periodsPerPass * longestPeriod)
		if counts := slices.Collect(maps.Values(passes)); len(counts) != 100 || slices.Max(counts) > 2 {
			t.Errorf("each instance should have had one or two passes: %v", passes)
		}
		u.locked(func() {
			if u.lists < periodsPerPass || u.lists > periodsPerPass+2 {
				t.Errorf("%d lists in %d periods", u.lists, periodsPerPass)
			}
		})
	})
}

func TestEachResyncFindsWhatNoEventHasTold(t *testing.T) {
	for name, change := range map[string]func(u *unwatched, name string, round int){
		"a change": func(u *unwatched, name string, round int) {
			u.children[name] = childOfReady(name, strconv.Itoa(101+round))
		},
		"a restore": func(u *unwatched, name string, round int) {
			u.children[name] = childOfReady(name, strconv.Itoa(99-round))
		},
		"a deletion": func(u *unwatched, name string, _ int) { delete(u.children, name) },
		"another object": func(u *unwatched, name string, round int) {
			u.children[name] = child(name, "new"+strconv.Itoa(round), "100", "c", name)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, u := startResync(t, 100, testProgram("v1", secretNode))
				for round := range 3 {
					u.locked(func() { change(u, "7", round) })
					if passes := b.passesIn(longestPeriod); passes["7"] == 0 || len(passes) > 50 {
						t.Fatalf("round %d: %v", round, passes)
					}
				}
			})
		})
	}
}

func TestEachResyncGoesOverAllThatAListDoesNotCover(t *testing.T) {
	withPipeline := testProgram("v1", secretNode)
	withPipeline.Pipeline = &engine.Pipeline{}
	for name, c := range map[string]struct {
		instances int
		program   *engine.Program
		answer    func(context.Context) error
		change    func(*unstructured.Unstructured)
	}{
		"few instances":     {instances: manyInstances - 1},
		"functions":         {instances: 100, program: withPipeline},
		"a list that fails": {instances: 100, answer: func(context.Context) error { return errors.New("down") }},
		"a list that hangs": {instances: 100, answer: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }},
		"an empty list":     {instances: 100, answer: func(context.Context) error { return nil }},
		"an orphan": {instances: 100, change: func(of *unstructured.Unstructured) {
			kept := composition(of)
			kept.Resources[1].State = v1alpha1.StateOrphaned
			_ = engine.SetComposition(of, kept)
		}},
		"not ready": {instances: 100, change: func(of *unstructured.Unstructured) {
			_ = unstructured.SetNestedField(of.Object, string(v1alpha1.SummaryError), "status", "state")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if c.program == nil {
					c.program = testProgram("v1", secretNode)
				}
				b, u := startResync(t, c.instances, c.program)
				u.locked(func() { u.answer = c.answer })
				for i := 0; i < c.instances && c.change != nil; i++ {
					changed := readyInstance(strconv.Itoa(i))
					c.change(changed)
					b.stored.put(changed)
				}
				time.Sleep(longestPeriod)
				// One pass may be missing: that of every sixth period replaces one that waits.
				passes := b.passesIn(4 * longestPeriod)
				if counts := slices.Collect(maps.Values(passes)); len(counts) != c.instances || slices.Min(counts) < 3 {
					t.Errorf("in four periods: %v", passes)
				}
				if passes := b.passesIn(time.Minute); len(passes) > c.instances/2 {
					t.Errorf("%d passes in one minute", len(passes))
				}
			})
		})
	}
}

func TestPassesAreBackWhileAListIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, u := startResync(t, 100, testProgram("v1", secretNode))
		u.locked(func() { u.answer = func(context.Context) error { <-t.Context().Done(); return nil } }) // as behind many slow lists
		time.Sleep(2 * longestPeriod)
		if passes := b.passesIn(longestPeriod); len(passes) != 100 {
			t.Errorf("%d instances had a pass", len(passes))
		}
	})
}

func TestWhichInstancesAreSettled(t *testing.T) {
	active := progress{revision: 1, state: v1alpha1.SummaryActive}
	rejected := active
	rejected.rejected.Revision = 2
	for name, c := range map[string]struct {
		instance indexed
		current  string
		want     bool
	}{
		"ready":        {indexed{progress: active}, "v1", true},
		"a reference":  {indexed{progress: active, references: []engine.Reference{{}}}, "v1", false},
		"a Host":       {indexed{progress: active, host: "west"}, "v1", false},
		"outdated":     {indexed{progress: active}, "v2", false},
		"has rejected": {indexed{progress: rejected}, "v1", false},
	} {
		if got := c.instance.isSettled(testProgram(c.current)); got != c.want {
			t.Errorf("%s: settled is %v", name, got)
		}
	}
}
