package gc

import (
	"path"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// index finds the instances of one kind that an object concerns: those that it is a child of, and those that refer to it. It also
// knows the resources in their inventories. The index is updated by the watch of instances, so it may be outdated: before krop
// changes or deletes anything, it reads storage. Safe for concurrent use.
type index struct {
	export   v1alpha1.ExportKey
	throttle throttle

	mutex     sync.RWMutex
	instances map[types.UID]*indexed
	consumers map[logicalcluster.Name]sets.Set[types.UID]
	named     map[v1alpha1.InstanceKey][]types.UID // several while events of a name that was used again are late
	usages    map[string]*usage
	referrers map[location]sets.Set[types.UID]
	closed    bool // the metrics don't have its instances any more
}

// indexed is what is known of an instance.
type indexed struct {
	key      v1alpha1.InstanceKey
	host     string
	usage    *usage           // nil until the instance itself was put
	state    v1alpha1.Summary // that the metrics have; empty if none
	progress progress
	intent   intent
	binding  bindingState
	isolated isolatedUse
	// children are hashes of the children in the inventory, sorted.
	children []uint64
	// namespaceChecked says that this process has compared the instance with its namespace.
	namespaceChecked bool
	// references are the objects that the instance refers to, without owning them.
	references []engine.Reference
	// lastReferred is the time of the last pass, or the next one, for a change of such an object.
	lastReferred time.Time
	// settledRevision is 0 unless the instance is settled; see unread.go.
	settledRevision int64
}

// bindingState is what was read of the consumer's bindings at a time when an instance was already stored.
type bindingState struct {
	known bool
	cause v1alpha1.Cause // why there is none; empty if there is one
}

// planeResource is a resource on a plane.
type planeResource struct {
	target v1alpha1.Target
	gvr    schema.GroupVersionResource
	host   string // the provider's Host, if the resource is on one
}

func resourceOf(reference engine.Reference) planeResource {
	return resourceOn(reference.Target, reference.GVR, reference.Host)
}

// String is "target/host group/version/resource".
func (s planeResource) String() string {
	return path.Join(string(s.target), s.host) + " " + s.gvr.Group + "/" + s.gvr.Version + "/" + s.gvr.Resource
}

// location is where instances find an object that they refer to. With an empty name, they select objects of the source. On
// the consumers' plane each consumer has its own objects.
type location struct {
	planeResource
	consumer        logicalcluster.Name
	namespace, name string
}

func locate(s planeResource, cluster logicalcluster.Name, namespace, name string) location {
	if s.target != v1alpha1.TargetConsumer {
		cluster = ""
	}
	return location{s, cluster, namespace, name}
}

func (i *indexed) locate(reference engine.Reference) location {
	of := resourceOf(reference)
	if reference.Selector != nil {
		return locate(of, i.key.Cluster, "", "")
	}
	return locate(of, i.key.Cluster, reference.Namespace, reference.Name)
}

func newIndex(export v1alpha1.ExportKey) *index {
	return &index{
		export: export, instances: map[types.UID]*indexed{}, consumers: map[logicalcluster.Name]sets.Set[types.UID]{},
		named: map[v1alpha1.InstanceKey][]types.UID{}, usages: map[string]*usage{}, referrers: map[location]sets.Set[types.UID]{},
	}
}

// put adds or refreshes an instance. usageChanged says that the instances together don't rely on the same as before, and progressed that
// this one has another revision or state.
func (x *index) put(instance *unstructured.Unstructured) (key v1alpha1.InstanceKey, usageChanged, progressed bool) {
	key = v1alpha1.InstanceKey{
		Export: x.export, Cluster: logicalcluster.From(instance), Namespace: instance.GetNamespace(), Name: instance.GetName(),
	}
	rows, host := inventory(instance), engine.HostOf(instance)
	sources, children, now := sourcesOf(rows, host), childHashes(rows), progressOf(instance)
	isolated := isolatedUseOf(key, instance, rows)
	x.mutex.Lock()
	defer x.mutex.Unlock()
	i := x.ensure(key, instance.GetUID())
	before := i.usage
	i.isolated = isolated
	i.children, i.host = children, host
	if !x.closed {
		i.count(now.state)
	}
	progressed, i.progress = i.progress != now, now
	x.setIntent(i, instance)
	i.usage, usageChanged = x.join(usageKey(instance, sources), sources)
	return key, x.leave(before) || usageChanged, progressed
}

// ensure returns what is known of the instance with this UID, and adds it if need be. The mutex is held.
func (x *index) ensure(key v1alpha1.InstanceKey, uid types.UID) *indexed {
	i, ok := x.instances[uid]
	if !ok {
		i = &indexed{key: key}
		x.instances[uid] = i
		insert(x.consumers, key.Cluster, uid)
		x.named[key] = append(x.named[key], uid)
	}
	return i
}

// remove forgets an instance.
func (x *index) remove(uid types.UID) (usageChanged bool) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	i, ok := x.instances[uid]
	if !ok {
		return false
	}
	i.count("")
	x.setReferences(uid, i, nil)
	x.throttle.reset(i.key)
	delete(x.instances, uid)
	remove(x.consumers, i.key.Cluster, uid)
	if x.named[i.key] = slices.DeleteFunc(x.named[i.key], func(other types.UID) bool { return other == uid }); len(x.named[i.key]) == 0 {
		delete(x.named, i.key)
	}
	return x.leave(i.usage)
}

// count moves an instance to another state in the metrics. The mutex is held.
func (i *indexed) count(state v1alpha1.Summary) {
	if i.state != "" {
		instancesByState.WithLabelValues(string(i.state)).Dec()
	}
	if i.state = state; state != "" {
		instancesByState.WithLabelValues(string(state)).Inc()
	}
}

// close takes all instances out of the metrics.
func (x *index) close() {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	x.closed = true
	for _, i := range x.instances {
		i.count("")
	}
}

// find returns the key of the instance with this UID.
func (x *index) find(uid types.UID) (key v1alpha1.InstanceKey, ok bool) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	if i, ok := x.instances[uid]; ok {
		return i.key, true
	}
	return key, false
}

// size is the number of instances.
func (x *index) size() int {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	return len(x.instances)
}

// all are the keys of all instances by UID.
func (x *index) all() map[types.UID]v1alpha1.InstanceKey {
	return x.matching(func(v1alpha1.InstanceKey) bool { return true })
}

func (x *index) matching(matches func(v1alpha1.InstanceKey) bool) map[types.UID]v1alpha1.InstanceKey {
	return x.where(func(i *indexed) bool { return matches(i.key) })
}

// sizesBy counts the instances of each group.
func (x *index) sizesBy(groupOf func(v1alpha1.InstanceKey) v1alpha1.InstanceKey) map[v1alpha1.InstanceKey]int {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	sizes := map[v1alpha1.InstanceKey]int{}
	for _, i := range x.instances {
		sizes[groupOf(i.key)]++
	}
	return sizes
}

// where calls holds with the mutex held.
func (x *index) where(holds func(*indexed) bool) map[types.UID]v1alpha1.InstanceKey {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	keys := map[types.UID]v1alpha1.InstanceKey{}
	for uid, i := range x.instances {
		if holds(i) {
			keys[uid] = i.key
		}
	}
	return keys
}

// in are the keys of one consumer's instances by UID.
func (x *index) in(consumer logicalcluster.Name) map[types.UID]v1alpha1.InstanceKey {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	keys := make(map[types.UID]v1alpha1.InstanceKey, len(x.consumers[consumer]))
	for uid := range x.consumers[consumer] {
		keys[uid] = x.instances[uid].key
	}
	return keys
}

// hasInstancesIn says whether a consumer has any.
func (x *index) hasInstancesIn(consumer logicalcluster.Name) bool {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	return len(x.consumers[consumer]) > 0
}

// uidsOf are the instances with this key. One that was deleted may still be there beside its successor.
func (x *index) uidsOf(key v1alpha1.InstanceKey) []types.UID {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	return slices.Clone(x.named[key])
}

// consumersWithInstances are the clusters that have instances.
func (x *index) consumersWithInstances() []logicalcluster.Name {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	return sets.KeySet(x.consumers).UnsortedList()
}

// setBinding records why instances have no binding; empty if they have one. changed says that this differs for one of them.
func (x *index) setBinding(cause v1alpha1.Cause, instances map[types.UID]v1alpha1.InstanceKey) (changed bool) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	for uid := range instances {
		if i, ok := x.instances[uid]; ok {
			changed, i.binding = changed || i.binding.cause != cause, bindingState{known: true, cause: cause}
		}
	}
	return changed
}

func (x *index) bindingOf(uid types.UID) bindingState {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	if i, ok := x.instances[uid]; ok {
		return i.binding
	}
	return bindingState{}
}

func (x *index) isUnbound(uid types.UID) bool { return x.bindingOf(uid).cause != "" }

// lists says whether the inventory of the child's instance has the child.
func (x *index) lists(child candidate) (listed bool) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	if i, ok := x.instances[child.instance]; ok && (child.target != v1alpha1.TargetHost || child.host == i.host) {
		_, listed = slices.BinarySearch(i.children, childHash(child.key()))
	}
	return listed
}

// parents are the instances that an object is a child of.
func (x *index) parents(child metav1.Object) map[types.UID]v1alpha1.InstanceKey {
	keys := map[types.UID]v1alpha1.InstanceKey{}
	for _, uid := range parentUIDs(child) {
		if key, ok := x.find(uid); ok {
			keys[uid] = key
		}
	}
	return keys
}

// willRefer records that an instance is about to read further objects that it refers to.
func (x *index) willRefer(key v1alpha1.InstanceKey, uid types.UID, references []engine.Reference) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	i := x.ensure(key, uid)
	all := slices.Clone(i.references)
	for _, reference := range references {
		if !slices.ContainsFunc(all, func(known engine.Reference) bool { return known.Key() == reference.Key() }) {
			all = append(all, reference)
		}
	}
	x.setReferences(uid, i, all)
}

// refers records all objects that an instance refers to, and forgets earlier ones.
func (x *index) refers(uid types.UID, references []engine.Reference) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if i, ok := x.instances[uid]; ok {
		x.setReferences(uid, i, references)
	}
}

// setReferences replaces the references of an instance. The mutex is held.
func (x *index) setReferences(uid types.UID, i *indexed, references []engine.Reference) {
	for _, reference := range i.references {
		remove(x.referrers, i.locate(reference), uid)
	}
	i.references = references
	for _, reference := range references {
		insert(x.referrers, i.locate(reference), uid)
	}
}

// referring returns the instances that refer to an object, by any of the given sets of labels, each with the delay until its next
// pass. Passes for such changes have a minimum distance, and one pass covers all changes until then.
func (x *index) referring(to location, changed metav1.Object, had []labels.Labels, pause time.Duration) map[v1alpha1.InstanceKey]time.Duration {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	found, now := map[v1alpha1.InstanceKey]time.Duration{}, time.Now()
	object := to.keyOf(to.namespace, to.name)
	add := func(i *indexed, source v1alpha1.ObjectKey) {
		if _, added := found[i.key]; !added {
			found[i.key] = max(i.untilNext(now, pause), x.throttle.count(i.key, changeSource{object: source}, object, now))
		}
	}
	for uid := range x.referrers[to] {
		add(x.instances[uid], object)
	}
	for uid := range x.referrers[location{planeResource: to.planeResource, consumer: to.consumer}] {
		i := x.instances[uid]
		list := engine.VisibleList{Reader: i.key, Target: to.target, Host: to.host, Resource: to.gvr.GroupResource()}
		_, added := found[i.key]
		switch {
		case added, !i.selects(to, had):
		case list.Hides(changed):
			// The throttle does not count it, or the condition Responsive would show another tenant's changes. A late pass follows, since
			// the object may have had marks before.
			found[i.key] = throttledPause
		default:
			add(i, to.keyOf("", "")) // each change may be of a new object
		}
	}
	return found
}

func (i *indexed) selects(at location, had []labels.Labels) bool {
	return slices.ContainsFunc(i.references, func(reference engine.Reference) bool {
		return reference.Selector != nil && resourceOf(reference) == at.planeResource &&
			slices.ContainsFunc(had, func(labels labels.Labels) bool { return reference.Matches(at.namespace, at.name, labels) })
	})
}

// untilNext is the time until the instance's next pass for an object that it refers to.
func (i *indexed) untilNext(now time.Time, pause time.Duration) time.Duration {
	if !i.lastReferred.After(now) { // no pass is coming
		i.lastReferred = now.Add(max(0, pause-now.Sub(i.lastReferred)))
	}
	return i.lastReferred.Sub(now)
}

// referringTo are the instances that refer to anything of a source.
func (x *index) referringTo(s planeResource) (keys []v1alpha1.InstanceKey) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	for _, i := range x.instances {
		if slices.ContainsFunc(i.references, func(r engine.Reference) bool { return resourceOf(r) == s }) {
			keys = append(keys, i.key)
		}
	}
	return keys
}

// insert and remove keep no empty sets.
func insert[K comparable](to map[K]sets.Set[types.UID], key K, uid types.UID) {
	if to[key] == nil {
		to[key] = sets.New[types.UID]()
	}
	to[key].Insert(uid)
}

func remove[K comparable](from map[K]sets.Set[types.UID], key K, uid types.UID) {
	if from[key].Delete(uid); len(from[key]) == 0 {
		delete(from, key)
	}
}
