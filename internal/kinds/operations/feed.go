package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// minReadPause bounds how often changes make krop read the watched objects.
	minReadPause = 250 * time.Millisecond
	// rereadPeriod is how soon a change is found while the watch of a plane has not begun.
	rereadPeriod = time.Minute
)

// observation is what a feed knows of an instance or a watched object.
type observation struct {
	object v1alpha1.RunObject
	// value is the hash of the value of onChange, after that of the trigger.
	value string
	// changedAt is when the feed has last seen the value change; zero if it never has.
	changedAt time.Time
	// listedGeneration is the generation that the object had if a list has found it first; 0 if an event has.
	listedGeneration int64
	// mayRun says that when holds, and that the instance is not left alone.
	mayRun bool
}

// feed keeps a hash of the value of each instance or watched object. Safe for concurrent use.
type feed struct {
	*executor
	wake func()
	// isWatching says that the watch of a plane has sent an event.
	isWatching atomic.Bool

	mutex    sync.Mutex
	observed map[types.UID]observation
	// failures are those of expressions, and of reading under the empty UID.
	failures map[types.UID]error
	// listing has the objects of a list that is under way; nil between lists.
	listing  sets.Set[types.UID]
	isListed bool
}

var _ informer.Index = &feed{}

func newFeed(of *executor, wake func()) *feed {
	return &feed{executor: of, wake: wake, observed: map[types.UID]observation{}, failures: map[types.UID]error{}, listing: sets.New[types.UID]()}
}

// snapshot returns nil before the first complete list. problem is one of the failures, and always the same one.
func (f *feed) snapshot() (observed map[types.UID]observation, problem error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for _, failure := range f.failures {
		if problem == nil || failure.Error() < problem.Error() {
			problem = failure
		}
	}
	if !f.isListed {
		return nil, problem
	}
	return maps.Clone(f.observed), problem
}

// Added implements informer.Index.
func (f *feed) Added(object *unstructured.Unstructured) {
	if !f.selects(object) {
		f.Deleted(object)
		return
	}
	now, err := f.observe(object)
	uid := object.GetUID()
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.listing != nil {
		f.listing.Insert(uid)
	}
	before, isKnown := f.observed[uid]
	if delete(f.failures, uid); err != nil {
		f.failures[uid] = fmt.Errorf("%s: %w", describe(now.object), err)
		now.value = cmp.Or(now.value, before.value, f.unknownValue())
	}
	if now.listedGeneration = before.listedGeneration; !isKnown && f.listing != nil {
		now.listedGeneration = object.GetGeneration()
	}
	if now.changedAt = before.changedAt; isKnown && now.value != before.value {
		now.changedAt = time.Now()
	}
	if f.observed[uid] = now; now != before {
		f.wake()
	}
}

// unknownValue stands for a value whose expression fails.
func (f *feed) unknownValue() string { return f.op.trigger() + ":unknown" }

// selects leaves out what the Operation has created: each run would start the next one.
func (f *feed) selects(object *unstructured.Unstructured) bool {
	if f.op.Spec.Watch != nil {
		return object.GetLabels()[v1alpha1.LabelOperation] != f.op.Label()
	}
	return f.op.Instances.Matches(labels.Set(object.GetLabels()))
}

func (f *feed) observe(object *unstructured.Unstructured) (seen observation, err error) {
	seen.object = instanceOf(object, f.Paths)
	if f.op.Spec.Watch != nil {
		seen.object.Cluster, seen.object.Workspace = "", ""
	}
	if f.op.OnChange == nil {
		whole := object.DeepCopy()
		whole.SetResourceVersion("")
		seen.value = engine.HashOf(whole.Object)
	} else if value, err := f.op.OnChange.Value(f.op.provider, object); err != nil {
		return seen, fmt.Errorf("spec.onChange: %w", err)
	} else {
		seen.value = engine.HashOf(value)
	}
	seen.value = f.op.trigger() + ":" + f.keys.hash(seen.value)
	if seen.mayRun = f.op.Spec.Watch != nil || whyLeftAlone(object) == ""; seen.mayRun && f.op.When != nil {
		if seen.mayRun, err = f.op.When.Holds(f.op.provider, object); err != nil {
			return seen, fmt.Errorf("spec.when: %w", err)
		}
	}
	return seen, nil
}

// Modified implements informer.Index.
func (f *feed) Modified(object *unstructured.Unstructured) { f.Added(object) }

// Deleted implements informer.Index.
func (f *feed) Deleted(last *unstructured.Unstructured) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	delete(f.observed, last.GetUID())
	delete(f.failures, last.GetUID())
}

// Interrupted implements informer.Index. The follower looks whether the blueprint has another store by now.
func (f *feed) Interrupted() {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.listing = sets.New[types.UID]()
	f.wake()
}

// Listed implements informer.Index.
func (f *feed) Listed() {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.listing != nil {
		maps.DeleteFunc(f.observed, func(uid types.UID, _ observation) bool { return !f.listing.Has(uid) })
		maps.DeleteFunc(f.failures, func(uid types.UID, _ error) bool { return !f.listing.Has(uid) })
	}
	f.listing, f.isListed = nil, true
	f.wake()
}

// follow fills the feed until ctx ends: with the instances or, if they are nil, with the watched objects.
func (f *feed) follow(ctx context.Context, instances *registry.Records) {
	if instances != nil {
		f.keepUp(ctx, func() error {
			f.Interrupted()
			return informer.Reflect(ctx, instances.ListerWatcher(), f)
		})
		return
	}
	var changed concurrent.Signal
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { f.keepUp(ctx, func() error { return f.watch(ctx, &changed) }) })
	f.keepUp(ctx, func() error { return f.readOnChange(ctx, &changed) })
}

// keepUp starts something anew whenever it fails, until ctx ends. The failure is reported until the next complete list.
func (f *feed) keepUp(ctx context.Context, do func() error) {
	for ctx.Err() == nil {
		if err := recovering(ctx, do); err != nil && ctx.Err() == nil {
			f.fail(errors.New(withoutAddresses(ctx, err)))
		}
		_ = concurrent.Sleep(ctx, maxPause) // the loop sees the end too
	}
}

// readOnChange reads the watched objects after each event. The watch of a plane has only their metadata.
func (f *feed) readOnChange(ctx context.Context, changed *concurrent.Signal) error {
	for concurrent.Sleep(ctx, minReadPause) == nil {
		next := changed.Changed()
		found, err := f.scope(f.op, nil).Read(ctx, v1alpha1.OperationRead{OperationObjects: *f.op.Spec.Watch})
		if err != nil {
			return fmt.Errorf("spec.watch: %w", err)
		}
		f.Interrupted()
		for _, object := range found {
			f.Added(object)
		}
		f.Listed()
		var reread <-chan time.Time
		if !f.isWatching.Load() {
			reread = time.After(rereadPeriod)
		}
		select {
		case <-next:
		case <-reread:
		case <-ctx.Done():
		}
	}
	return nil
}

func (f *feed) fail(err error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.failures[""] = err
	f.wake()
}

// watch signals the events of objects that may be selected, and outages: the read that follows reports their cause.
func (f *feed) watch(ctx context.Context, changed *concurrent.Signal) error {
	watched := f.op.Spec.Watch
	selector, _ := operationspec.SelectorOf(watched.Selector) // it has compiled
	signal := func(_ watch.EventType, object metav1.Object) {
		if !f.isWatching.Swap(true) || object == nil || operationplan.Fits(watched.Namespace, object.GetNamespace()) && operationplan.Fits(watched.Name, object.GetName()) && f.mayMatch(selector, object) {
			changed.Broadcast()
		}
	}
	at, err := f.scope(f.op, nil).Locate(ctx, watched.OperationKind)
	if err == nil {
		err = f.planesOf(at).WatchAllWithOutages(ctx, at.Target, v1alpha1.ExportKey{Cluster: f.op.provider}, at.Resource, signal, changed.Broadcast)
	}
	if err != nil {
		return fmt.Errorf("spec.watch: %w", err)
	}
	return nil
}

func (f *feed) mayMatch(selector labels.Selector, object metav1.Object) bool {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	_, hasMatched := f.observed[object.GetUID()]
	return hasMatched || selector.Matches(labels.Set(object.GetLabels()))
}
