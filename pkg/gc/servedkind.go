package gc

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// servedKind is a kind whose instances are reconciled. It handles the events of the instances and their children, and enqueues the
// affected instances. Safe for concurrent use.
type servedKind struct {
	controller *InstanceController
	export     v1alpha1.ExportKey
	index      *index
	watches    *watches
	unbindings *unbindings
	// listed says that the index has all stored instances, so that events of children find theirs.
	listed atomic.Bool
	// abandoned says that the provider's workspace is being deleted, and the export with it.
	abandoned atomic.Bool
	// unconfirmed are the consumers whose binding may be gone.
	unconfirmed sync.Map
	// checking says that their bindings are being read.
	checking atomic.Bool
	// resumed says that no instance waits for the first lists any more.
	resumed atomic.Bool
	// listedChildren has each planeResource whose children were listed.
	listedChildren sync.Map

	mutex     sync.Mutex
	programs  *registry.Programs
	rollout   *v1alpha1.RolloutStatus // all instances that may be moved in this state have had a pass, or have one coming
	instances Instances
	ctx       context.Context // of everything that runs for the kind; nil before start
	cancel    context.CancelFunc
	unfollow  context.CancelFunc // ends the watch of instances
	running   *sync.WaitGroup
}

func newServedKind(controller *InstanceController, export v1alpha1.ExportKey, programs *registry.Programs, instances Instances) *servedKind {
	k := &servedKind{
		controller: controller, export: export, index: newIndex(export), unbindings: &unbindings{export: export, values: controller.config.Unbindings},
		programs: programs, rollout: programs.Rollout(), instances: instances,
	}
	k.watches = newWatches(k)
	return k
}

// start starts the watches. running counts the goroutines that the controller has to wait for at its end.
func (k *servedKind) start(ctx context.Context, running *sync.WaitGroup) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.running = running
	k.ctx, k.cancel = context.WithCancel(ctx)
	k.follow()
	running.Go(func() { k.watches.run(k.ctx) })
	running.Go(func() { k.resumeWhenListed(k.ctx) })
}

func (k *servedKind) stop() {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.cancel != nil {
		k.cancel()
	}
	k.index.close()
	k.controller.config.Owners.Listed(k.export, false)
	for uid, key := range k.index.all() {
		k.controller.neighbours.forget(uid)
		k.controller.config.Owners.Forget(key.Cluster, uid)
	}
}

// swap replaces programs and storage together. It enqueues the instances that the rollout now lets have another revision, and only
// restarts watches whose storage has changed.
func (k *servedKind) swap(programs *registry.Programs, instances Instances) {
	k.mutex.Lock()
	before, after := k.rollout, programs.Rollout()
	newStorage := instances != k.instances
	k.programs, k.rollout, k.instances = programs, after, instances
	if newStorage && k.ctx != nil && k.ctx.Err() == nil { // after the controller's end, nobody waits for a new watch to end
		k.unfollow()
		k.follow()
	}
	k.mutex.Unlock()

	k.watches.update.ask()
	if before != after {
		k.controller.enqueueAll(k.index.openedBy(before, after, programs), bulkResync)
	}
}

// current is the newest revision's program, and the instances.
func (k *servedKind) current() (*engine.Program, Instances) {
	programs, instances := k.serving()
	return programs.Current(), instances
}

// serving is what a pass works with. The two belong together.
func (k *servedKind) serving() (*registry.Programs, Instances) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.programs, k.instances
}

func (k *servedKind) owns(consumer logicalcluster.Name) bool {
	return k.controller.config.Leases.Owns(consumer)
}

// follow watches the instances. The mutex is held.
func (k *servedKind) follow() {
	ctx, cancel := context.WithCancel(k.ctx)
	k.unfollow = cancel
	instances, events := k.instances, k.newInstanceEvents()
	k.running.Go(func() {
		logger := klog.FromContext(ctx).WithValues("export", k.export.String())
		if err := informer.Reflect(klog.NewContext(ctx, logger), instances.ListerWatcher(), events); err != nil && ctx.Err() == nil {
			logger.Error(err, "watch of instances has ended")
		}
	})
}

// forgetAll removes instances that were deleted while the watch was interrupted. Their inventories are lost, so the children are
// listed again, to find those that are left.
func (k *servedKind) forgetAll(instances map[types.UID]v1alpha1.InstanceKey) {
	for uid := range instances {
		k.forget(uid)
	}
	if len(instances) > 0 {
		k.watches.relist()
	}
}

// instanceDeleted handles the deletion of an instance. If it was a nested instance, it enqueues the parent, which may get no other
// event if the consumer has removed its binding. If somebody has removed krop's finalizer, children may be left. They are orphans.
func (k *servedKind) instanceDeleted(instance *unstructured.Unstructured) {
	k.controller.config.Cache.Forget(types.UID(instance.GetLabels()[v1alpha1.LabelInstanceUID]))
	k.controller.userDeleted(instance)
	k.controller.dependentDeleted(instance)
	key := registry.KeyOf(k.export, instance)
	k.controller.config.Owners.Gone(key, instance)
	k.forget(instance.GetUID())
	k.controller.observed.remove(key, instance.GetUID())
	_, isTornDown := k.controller.tornDown.Get(instance.GetUID())
	k.controller.tornDown.Remove(instance.GetUID())
	for _, row := range inventory(instance) {
		k.controller.observed.remove(key, row.UID)
		switch {
		case isTornDown && !row.DeletionPolicy.Keeps(): // its first event may have come before that of the instance
			k.controller.candidates.remove(k.candidateOfRow(instance, row))
		case row.Name != "" && row.UID != "" && row.Target != v1alpha1.TargetConsumer:
			k.controller.addCandidate(k.candidateOfRow(instance, row))
		}
	}
	k.checkChildrenOf(instance, nil)
}

func (k *servedKind) put(instance *unstructured.Unstructured) v1alpha1.InstanceKey {
	key, usageChanged, progressed := k.index.put(instance)
	k.controller.neighbours.put(key, instance)
	k.changed(usageChanged, progressed, progressOf(instance))
	return key
}

func (k *servedKind) forget(uid types.UID) {
	key, _ := k.index.find(uid)
	k.controller.config.Owners.Forget(key.Cluster, uid)
	k.controller.config.Cache.Forget(uid)
	k.controller.neighbours.forget(uid)
	wasUnbound := k.index.isUnbound(uid)
	k.changed(k.index.remove(uid), true, progress{})
	if wasUnbound && !k.index.hasInstancesIn(key.Cluster) {
		k.checkBinding(key.Cluster) // its unbindings can go
	}
	if record := k.controller.config.Orphans.Get(orphan.ID{Export: k.export, UID: uid}); record != nil && record.Spec.Instance != nil {
		k.controller.addCandidate(candidateOfRecord(record.Spec))
	}
}

// forgetKey removes all instances with this name from the index, since storage has none.
func (k *servedKind) forgetKey(key v1alpha1.InstanceKey) {
	for _, uid := range k.index.uidsOf(key) {
		k.forget(uid)
	}
}

// changed is called when an instance has changed. usage says that the instances, taken together, use other revisions or other kinds of
// children than before. Then krop may need other watches and other permission claims. progressed says that the instance has another
// revision or state.
func (k *servedKind) changed(usage, progressed bool, now progress) {
	config := k.controller.config
	if usage {
		k.watches.update.ask()
		if config.UsageChanged != nil {
			config.UsageChanged(k.export)
		}
	}
	if progressed && config.InstancesChanged != nil {
		config.InstancesChanged(k.export, k.countedAgain(now))
	}
}

// childChanged handles an event of a child. It enqueues the child's instance, and any other instance that has written the object.
// If the child keeps changing, the instance has to wait: its next pass covers all changes until then.
func (k *servedKind) childChanged(of planeResource, eventType watch.EventType, child metav1.Object) {
	why := changed(versionOf(child))
	why.onlyChildren = true
	switch eventType {
	case watch.Deleted:
		why = event
	case watch.Added:
		why.background = true // it was listed, or krop has just created it
	}
	for uid, key := range k.index.parents(child) {
		k.controller.enqueueAfter(key, why, k.childPause(uid, key, of, eventType, child))
	}
	k.checkChild(of, eventType, child)
}

// referencedChanged enqueues the instances that refer to an object. There may be hundreds, so they have the lower priority, and a
// minimum time between two passes. Versions are not compared: other instances may not have observed the change yet.
func (k *servedKind) referencedChanged(of planeResource, object metav1.Object, had []labels.Labels) {
	at := locate(of, logicalcluster.From(object), object.GetNamespace(), object.GetName())
	for key, delay := range k.index.referring(at, object, had, k.controller.config.referencePause) {
		if delay == 0 {
			k.controller.resetBackoff(key)
		}
		k.controller.enqueueAfter(key, resync, delay)
	}
}

// composed records the result of a request. It says whether the instance needs no pass until the next event.
func (k *servedKind) composed(result *compose.Result) bool {
	if result == nil || result.Instance == nil || result.Instance.GetUID() == "" {
		return false
	}
	key := k.put(result.Instance)
	k.index.unsettle(key)
	if result.Plan != nil {
		k.index.refers(result.Instance.GetUID(), result.Plan.References())
	}
	k.controller.observed.addChildren(key, result.Seen)
	k.controller.enqueueAtTTL(key, result)
	k.controller.trackWorkloads(key, result)
	program, _ := k.current()
	made := composition(result.Instance)
	k.enqueueWhenStable(key, result.Instance, made)
	k.checkChildrenOf(result.Instance, made.Resources)
	if result.Err != nil || result.Contested || made.GraphRevision != program.Revision || hasDeleting(made) {
		return false // the controller prunes, moves instances to new revisions, and renews their status later
	}
	if made.Move != nil {
		return false // an edit may have made it ready, and only the controller clears the previous host
	}
	if len(k.controller.workloads.Causes(key)) > 0 {
		return false // a request doesn't know them
	}
	k.controller.observed.add(key, versionOf(result.Instance))
	if result.Plan != nil {
		k.index.settle(result.Instance)
	}
	return true
}
