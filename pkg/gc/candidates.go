package gc

import (
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// candidate is a child that may be an orphan, or was one. The sweep reads it and its instance before it decides anything.
type candidate struct {
	export   v1alpha1.ExportKey
	target   v1alpha1.Target
	host     string // the provider's Host, if the child is on one
	object   plane.Object
	uid      types.UID
	instance types.UID
	consumer logicalcluster.Name
}

func (c candidate) id() orphan.ID { return orphan.ID{Export: c.export, UID: c.uid} }

func (c candidate) key() v1alpha1.ObjectKey {
	return v1alpha1.ObjectKey{Target: c.target, GroupResource: c.object.GVR.GroupResource(), Namespace: c.object.Namespace, Name: c.object.Name}
}

// candidateOf reads the labels that krop writes on every child.
func (k *servedKind) candidateOf(of planeResource, child metav1.Object) candidate {
	labels := child.GetLabels()
	return candidate{
		export: k.export, target: of.target, host: of.host, uid: child.GetUID(),
		object:   plane.Object{GVR: of.gvr, Namespace: child.GetNamespace(), Name: child.GetName()},
		instance: types.UID(labels[v1alpha1.LabelInstanceUID]), consumer: logicalcluster.Name(labels[v1alpha1.LabelConsumerCluster]),
	}
}

func (k *servedKind) candidateOfRow(instance *unstructured.Unstructured, row v1alpha1.ComposedResource) candidate {
	return candidate{
		export: k.export, target: row.Target, host: resourceOn(row.Target, row.GVR(), engine.HostOf(instance)).host, uid: row.UID,
		object:   plane.Object{GVR: row.GVR(), Namespace: row.Namespace, Name: row.Name},
		instance: instance.GetUID(), consumer: logicalcluster.From(instance),
	}
}

// candidateOfRecord has no object if the record is that of an instance.
func candidateOfRecord(spec v1alpha1.OrphanSpec) candidate {
	id := orphan.IDOf(spec)
	c := candidate{export: id.Export, uid: id.UID, instance: spec.Instance.UID, consumer: logicalcluster.Name(spec.Instance.Cluster)}
	if child := spec.Child; child != nil {
		gvr := v1alpha1.ComposedResource{APIVersion: child.APIVersion, Resource: child.Resource}.GVR()
		c.target, c.host, c.object = child.Target, child.Host, plane.Object{GVR: gvr, Namespace: child.Namespace, Name: child.Name}
	}
	return c
}

// candidates wait for the sweep, each until its time. They are no more than the children that the watches know, and the orphans. Safe
// for concurrent use.
type candidates struct {
	mutex sync.Mutex
	due   map[candidate]time.Time
}

func (c *candidates) add(found candidate, after time.Duration) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	at := time.Now().Add(after)
	if earlier, ok := c.due[found]; !ok || at.Before(earlier) {
		c.due[found] = at
	}
}

func (c *candidates) remove(gone candidate) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	delete(c.due, gone)
}

// take removes those whose time has come, and returns them by export.
func (c *candidates) take() map[v1alpha1.ExportKey][]candidate {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	taken, now := map[v1alpha1.ExportKey][]candidate{}, time.Now()
	for found, at := range c.due {
		if !at.After(now) {
			taken[found.export] = append(taken[found.export], found)
			delete(c.due, found)
		}
	}
	return taken
}

// next is the time of the first one; zero if none waits.
func (c *candidates) next() (first time.Time) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, at := range c.due {
		if first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}

// addCandidate asks the sweep to check a child. Children of another replica's consumers are left to that replica; if a consumer
// comes to this one, a new list finds them.
func (l *InstanceController) addCandidate(found candidate) {
	if l.config.Leases.Owns(found.consumer) {
		l.candidates.add(found, 0)
		l.sweep.ask()
	}
}

// checkChild is called with each event of a child. It may be an orphan if its instance doesn't list it.
func (k *servedKind) checkChild(of planeResource, event watch.EventType, child metav1.Object) {
	found := k.candidateOf(of, child)
	if event == watch.Added {
		k.controller.neighbours.checkClaimsOf(found)
		k.controller.config.Released.ChildAdded(k.export, found.uid)
	}
	if record := k.controller.config.Orphans.Get(found.id()); record != nil {
		k.controller.addCandidate(candidateOfRecord(record.Spec))
	}
	if event != watch.Deleted && !k.index.lists(found) && isMarked(found, child) {
		k.controller.addCandidate(found)
	}
}

// checkChildrenOf is called when an instance's inventory was written. Children may have become orphans, or may be wanted again.
func (k *servedKind) checkChildrenOf(instance *unstructured.Unstructured, rows []v1alpha1.ComposedResource) {
	for _, row := range rows {
		if row.State == v1alpha1.StateOrphaned && row.UID != "" {
			k.controller.addCandidate(k.candidateOfRow(instance, row))
		}
	}
	for _, spec := range k.controller.config.Orphans.ChildrenOf(instance.GetUID()) {
		k.controller.addCandidate(candidateOfRecord(spec))
	}
	k.checkAwaitedBy(instance)
}

// checkRecord asks for another look at an orphan.
func (l *InstanceController) checkRecord(spec v1alpha1.OrphanSpec) {
	id := orphan.IDOf(spec)
	if spec.Instance == nil {
		l.EnqueueAll(id.Export)
		return
	}
	if of := spec.Instance; spec.Child == nil {
		l.enqueue(v1alpha1.InstanceKey{Export: id.Export, Cluster: logicalcluster.Name(of.Cluster), Namespace: of.Namespace, Name: of.Name}, event)
	}
	l.addCandidate(candidateOfRecord(spec))
	checkNeededBy(l, candidateOfRecord(spec))
}

// checkRecords asks the sweep to check the records of some exports.
func (l *InstanceController) checkRecords(of func(v1alpha1.ExportKey) bool) {
	for _, spec := range l.config.Orphans.OfExports(of) {
		if spec.Instance != nil {
			l.addCandidate(candidateOfRecord(spec))
		}
	}
}

func allExports(v1alpha1.ExportKey) bool { return true }

// isMarked says whether an object has all labels of the candidate's instance.
func isMarked(c candidate, child metav1.Object) bool {
	labels := child.GetLabels()
	for _, label := range []string{v1alpha1.LabelInstanceUID, v1alpha1.LabelConsumerCluster, v1alpha1.LabelBlueprint, v1alpha1.LabelNode} {
		if labels[label] == "" {
			return false
		}
	}
	provider := labels[v1alpha1.LabelProviderCluster]
	switch {
	case labels[v1alpha1.LabelInstanceUID] != string(c.instance), provider != c.export.Cluster.String() && (provider != "" || c.target != v1alpha1.TargetProvider):
		return false
	case c.target == v1alpha1.TargetConsumer: // if the provider is its own consumer, the child is also found on its plane
		return logicalcluster.From(child) == c.consumer && c.consumer != c.export.Cluster
	default:
		return true
	}
}
