package owners

import (
	"context"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/plane"
)

// watches runs one watch for each claimed kind that owns instances. Safe for concurrent use.
type watches struct {
	follow func(ctx context.Context, kind claimed, lists *firstLists)
	// ctx is their own, since requests start watches too.
	ctx  context.Context
	stop context.CancelFunc

	mutex   sync.Mutex
	running map[claimed]*runningWatch
}

type runningWatch struct {
	stop  context.CancelFunc
	lists firstLists
	used  time.Time
}

// firstLists says on which shards a watch has listed. Safe for concurrent use.
type firstLists struct{ byURL sync.Map }

// firstList has a channel that is closed once deletions are seen.
type firstList struct {
	done chan struct{}
	once sync.Once
}

func (f *firstLists) at(url string) *firstList {
	list, _ := f.byURL.LoadOrStore(url, &firstList{done: make(chan struct{})})
	return list.(*firstList)
}

func (f *firstList) finish() { f.once.Do(func() { close(f.done) }) }

func newWatches(follow func(context.Context, claimed, *firstLists)) *watches {
	ctx, stop := context.WithCancel(context.Background())
	return &watches{follow: follow, ctx: ctx, stop: stop, running: map[claimed]*runningWatch{}}
}

// use starts a watch unless it runs.
func (w *watches) use(kind claimed) *firstLists {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	running := w.running[kind]
	if running == nil {
		ctx, stop := context.WithCancel(w.ctx)
		running = &runningWatch{stop: stop}
		w.running[kind] = running
		go w.follow(ctx, kind, &running.lists)
	}
	running.used = time.Now()
	return &running.lists
}

func (w *watches) stopUnusedSince(since time.Time) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for kind, running := range w.running {
		if running.used.Before(since) {
			running.stop()
			delete(w.running, kind)
		}
	}
}

func (c *Collector) watchOwners(of dependent) {
	for _, reference := range of.owners {
		if kind, ok := c.claimedKind(of.key.Export, reference); ok {
			c.watches.use(kind)
		}
	}
}

// watch follows a kind in the workspaces of all consumers until ctx ends. plane.Sources won't do: it doesn't tell a deletion from
// an object that a later list lacks.
func (c *Collector) watch(ctx context.Context, kind claimed, lists *firstLists) {
	c.config.Planes.EachShard(ctx, kind.export, func(ctx context.Context, url string, consumers metadata.Interface) {
		defer lists.byURL.Delete(url)
		c.watchShard(ctx, kind, consumers.Resource(kind.gvr), func() { lists.at(url).finish() })
	})
}

func (c *Collector) watchShard(ctx context.Context, kind claimed, objects metadata.ResourceInterface, listed func()) {
	seen := &deletions{listed: listed, report: func(object metav1.Object, policy metav1.DeletionPropagation) {
		c.saw(sighting{owner: ownerOf(object), policy: policy, at: time.Now(), by: kind})
	}}
	list := func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		options.ResourceVersion = "" // in pages, of which little is kept
		page, err := objects.List(ctx, options)
		if err == nil {
			page.Items = slices.Clone(slices.DeleteFunc(page.Items, func(item metav1.PartialObjectMetadata) bool { return item.DeletionTimestamp == nil }))
		}
		return plane.CompleteList(page, err)
	}
	source := &cache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: objects.Watch}
	informer.NewReflector("owners "+kind.gvr.String()+" of "+kind.export.String(), source, plane.WatchBackoff(), seen).RunWithContext(ctx)
}

// deletions finds out from a watch with which policy objects are deleted. Only a finalizer shows Orphan and Foreground, and kcp removes
// that at once. So the policy is only known to be Background if the watch has seen the whole deletion.
type deletions struct {
	// report is called for Background when the object has left the watch, and at once for the other policies.
	report func(metav1.Object, metav1.DeletionPropagation)
	listed func()

	// begun has the policies of the objects that are being deleted; empty if one is not known.
	begun map[types.UID]metav1.DeletionPropagation
}

// Replace implements informer.Sink. What the list lacks is only absent.
func (d *deletions) Replace(list []metav1.Object) {
	d.begun = map[types.UID]metav1.DeletionPropagation{}
	for _, object := range list {
		d.put(object, "")
	}
	d.listed()
}

// Added implements informer.Sink. A claim may have hidden the object until now.
func (d *deletions) Added(object metav1.Object) { d.put(object, "") }

// Modified implements informer.Sink.
func (d *deletions) Modified(object metav1.Object) { d.put(object, metav1.DeletePropagationBackground) }

// Deleted implements informer.Sink.
func (d *deletions) Deleted(last metav1.Object) {
	d.put(last, "")
	if last.GetDeletionTimestamp() == nil || d.begun[last.GetUID()] == metav1.DeletePropagationBackground {
		d.report(last, metav1.DeletePropagationBackground)
	}
	delete(d.begun, last.GetUID())
}

// put records the policy of an object that is being deleted. assumed counts if nothing else is known.
func (d *deletions) put(object metav1.Object, assumed metav1.DeletionPropagation) {
	if object.GetDeletionTimestamp() == nil {
		return
	}
	policy, known := d.begun[object.GetUID()]
	switch {
	case policy == metav1.DeletePropagationOrphan:
	case slices.Contains(object.GetFinalizers(), metav1.FinalizerOrphanDependents):
		policy = metav1.DeletePropagationOrphan
		d.report(object, policy)
	case slices.Contains(object.GetFinalizers(), metav1.FinalizerDeleteDependents):
		policy = metav1.DeletePropagationForeground
		d.report(object, policy)
	case !known:
		policy = assumed
	}
	d.begun[object.GetUID()] = policy
}
