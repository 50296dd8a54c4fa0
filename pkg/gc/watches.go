package gc

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// watchUpdateDelay is the pause before watches are updated, so that one update covers many changes.
const watchUpdateDelay = 100 * time.Millisecond

// watched identifies a watch: of the children of a kind's instances, or of all objects of a resource to which instances refer.
type watched struct {
	planeResource
	all bool
}

// watches keeps running what one kind needs to be watched, whatever the number of its instances.
//
// No change of an object that an instance refers to is missed, because two things hold:
//
//   - The index knows what an instance refers to before the instance reads it, and an event removes the cached object before it looks
//     for instances. So one that came too early to find the instance is about a version that the read returns, or an older one.
//   - Once a watch has listed for the first time, all instances that refer to its resource by then have a pass. Whatever
//     happened between a read and the list needs no event. Later changes have one: the watch begins at the list's
//     version, and after a cut the differences to what was known are delivered.
type watches struct {
	kind    *servedKind
	update  *task
	running map[watched]*objectWatch
	ended   sync.WaitGroup

	relisting atomic.Bool // the children are to be listed again
}

func newWatches(kind *servedKind) *watches {
	return &watches{kind: kind, update: newTask(watchUpdateDelay, 0), running: map[watched]*objectWatch{}}
}

// relist lists the children again, to find orphans.
func (w *watches) relist() {
	w.relisting.Store(true)
	w.update.ask()
}

// run keeps the needed watches running until ctx ends.
func (w *watches) run(ctx context.Context) {
	defer w.ended.Wait()
	w.update.run(ctx, func(ctx context.Context) bool { w.start(ctx); return true })
}

// start starts the watches that are needed, and stops the others.
func (w *watches) start(ctx context.Context) {
	if !w.kind.listed.Load() {
		return
	}
	needed := w.needed()
	for of, running := range w.running {
		if _, ok := needed[of]; !ok {
			running.stop()
			delete(w.running, of)
		}
	}
	relisting := w.relisting.Swap(false)
	for of, selected := range needed {
		running, ok := w.running[of]
		switch {
		case !ok:
			w.running[of] = w.watch(ctx, of, selected, func() {})
		case relisting && !of.all && running.delivered.Load():
			w.running[of] = w.watch(ctx, of, selected, running.stop)
		default:
			running.labels.wanted.Store(selected)
		}
	}
}

// needed returns the watches that are needed, and whether instances select objects by labels. It includes children in inventories
// that no program creates any more, and earlier revisions that instances still have.
func (w *watches) needed() map[watched]bool {
	needed := map[watched]bool{}
	var hosts []string
	for of := range w.kind.index.sources() {
		if of.target == v1alpha1.TargetHost {
			hosts = append(hosts, of.host)
		}
		needed[watched{planeResource: of}] = false
	}
	programs, _ := w.kind.serving()
	current := programs.Current()
	for _, node := range current.Nodes {
		for _, resource := range resourcesOf(current, node) {
			if !node.External {
				needed[watched{planeResource: resource}] = false
			}
		}
	}
	for _, program := range programs.Loaded() {
		program = withHosts(program, hosts)
		for _, resource := range connectionSources(program) {
			if of := (watched{planeResource: resource, all: true}); !needed[of] {
				needed[of] = false
			}
		}
		for _, node := range program.Nodes {
			for _, resource := range resourcesOf(program, node) {
				if of := (watched{planeResource: resource, all: true}); node.External {
					needed[of] = needed[of] || node.Selects
				}
			}
		}
	}
	return needed
}

// objectWatch is one watch.
type objectWatch struct {
	kind      *servedKind
	of        watched
	labels    *labelHistory
	stop      context.CancelFunc
	delivered atomic.Bool // it has listed something
}

// watch starts a watch. It stops the previous one when the new one has delivered its first object. Until then, the previous one
// reports deletions.
func (w *watches) watch(ctx context.Context, of watched, selected bool, stopPrevious func()) *objectWatch {
	ctx, cancel := context.WithCancel(ctx)
	o := &objectWatch{
		kind: w.kind, of: of, labels: newLabelHistory(selected),
		stop: func() { stopPrevious(); cancel() },
	}
	present := presentChildren{}
	handle := func(event watch.EventType, object metav1.Object) {
		if event == watch.Bookmark {
			w.kind.controller.enqueueAll(w.kind.index.missingChildren(of.planeResource, present), resync)
			w.kind.listedChildren.Store(of.planeResource, nil)
			return
		}
		present.record(of.planeResource, event, object)
		if !o.delivered.Swap(true) {
			stopPrevious()
		}
		w.kind.childChanged(of.planeResource, event, object)
		w.kind.nestedSecretChanged(of.planeResource, object)
	}
	if of.all {
		handle = o.referencedChanged
	}
	w.ended.Go(func() {
		if err := w.follow(ctx, of, handle); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "objects can't be watched", "export", w.kind.export.String(), "target", of.target, "resource", of.gvr.GroupResource())
		}
	})
	return o
}

func (w *watches) follow(ctx context.Context, of watched, handle func(watch.EventType, metav1.Object)) error {
	sources := w.kind.controller.config.Sources.SourcesOn(w.kind.export.Host(of.host))
	if of.all {
		return sources.WatchAll(ctx, of.target, w.kind.export, of.gvr, handle)
	}
	program, _ := w.kind.current()
	return sources.Watch(ctx, of.target, w.kind.export, engine.BlueprintLabel(program.Blueprint), of.gvr, handle)
}

// referencedChanged handles an event of an object to which instances may refer. When the first list is complete, it enqueues all
// instances that refer to the resource. After that, it enqueues those that refer to the changed object.
func (o *objectWatch) referencedChanged(event watch.EventType, object metav1.Object) {
	if event == watch.Bookmark {
		o.delivered.Store(true)
		for _, key := range o.kind.index.referringTo(o.of.planeResource) {
			o.kind.controller.enqueue(key, resync)
		}
		return
	}
	had := o.labels.record(event, object)
	if o.delivered.Load() {
		o.kind.referencedChanged(o.of.planeResource, object, had)
	}
}
