package orphan

import (
	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// index has the IDs of records by a key. Its zero value is empty.
type index[K comparable] map[K]sets.Set[ID]

func (x *index[K]) set(key K, id ID, present bool) {
	if *x == nil {
		*x = index[K]{}
	}
	switch ids := (*x)[key]; {
	case present && ids == nil:
		(*x)[key] = sets.New(id)
	case present:
		ids.Insert(id)
	case len(ids.Delete(id)) == 0:
		delete(*x, key)
	}
}

type consumerKey struct {
	export   v1alpha1.ExportKey
	consumer logicalcluster.Name
}

// indexes keep a question from costing more with the orphans of others. After a lost volume, every child is one.
type indexes struct {
	byExport          index[v1alpha1.ExportKey]
	byInstance        index[types.UID]
	unlisted, reports index[consumerKey]
	byReservation     index[string]
	names             index[consumerKey]
	byContainer       index[deletion.Place]
	byStatefulSet     index[v1alpha1.ObjectKey]
}

// set adds a record to the indexes that it belongs in, or removes it from them.
func (x *indexes) set(id ID, spec v1alpha1.OrphanSpec, present bool) {
	if spec.Name != nil {
		x.byReservation.set(spec.Name.Reservation, id, present)
		x.names.set(consumerKey{id.Export, logicalcluster.Name(spec.Instance.Cluster)}, id, present)
		return
	}
	x.byExport.set(id.Export, id, present)
	if spec.Child == nil {
		return
	}
	child := childOf(spec)
	consumer, isClaim := consumerKey{id.Export, child.Instance.Cluster}, spec.Cause == v1alpha1.CauseStatefulSetDeleted
	x.byInstance.set(spec.Instance.UID, id, present)
	if isClaim || IsUnlisted(spec) {
		x.unlisted.set(consumer, id, present)
	}
	if spec.Kept == v1alpha1.KeptConsumer {
		x.reports.set(consumer, id, present)
	}
	if isClaim {
		x.byStatefulSet.set(v1alpha1.ObjectKey{Target: child.Target, GroupResource: workloads.StatefulSets.GroupResource(), Namespace: child.Namespace, Name: spec.Child.StatefulSet}, id, present)
	}
	if isClaim && spec.Child.Release != nil {
		x.byStatefulSet.set(LeftBy(spec), id, present)
	}
	for _, container := range child.Containers() {
		x.byContainer.set(onAnyHost(container), id, present)
	}
}

// LeftBy is the child whose deletion has left the claim of a record: a release, or else a StatefulSet.
func LeftBy(claim v1alpha1.OrphanSpec) v1alpha1.ObjectKey {
	c := claim.Child
	if r := c.Release; r != nil {
		return v1alpha1.ComposedResource{Target: c.Target, APIVersion: r.APIVersion, Resource: r.Resource, Namespace: r.Namespace, Name: r.Name}.Key()
	}
	return v1alpha1.ObjectKey{Target: c.Target, GroupResource: workloads.StatefulSets.GroupResource(), Namespace: c.Namespace, Name: c.StatefulSet}
}

func childOf(spec v1alpha1.OrphanSpec) deletion.Child {
	c := spec.Child
	return deletion.Child{
		ObjectKey: v1alpha1.ComposedResource{Target: c.Target, APIVersion: c.APIVersion, Resource: c.Resource, Namespace: c.Namespace, Name: c.Name}.Key(),
		Instance:  v1alpha1.InstanceKey{Export: IDOf(spec).Export, Cluster: logicalcluster.Name(spec.Instance.Cluster)},
	}
}

// onAnyHost drops the Host, since two of them may be one cluster.
func onAnyHost(place deletion.Place) deletion.Place {
	place.Host = v1alpha1.HostKey{}
	return place
}

func lookUp[K comparable](l *Ledger, x *index[K], key K) (found []v1alpha1.OrphanSpec) {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	for id := range (*x)[key] {
		found = append(found, l.records[id].Spec)
	}
	return found
}

// OfExports returns the records of the exports that match, without names. That function must not use the ledger.
func (l *Ledger) OfExports(matches func(v1alpha1.ExportKey) bool) (found []v1alpha1.OrphanSpec) {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	for export, ids := range l.indexes.byExport {
		if !matches(export) {
			continue
		}
		for id := range ids {
			found = append(found, l.records[id].Spec)
		}
	}
	return found
}

// ChildrenOf returns the orphans among the children of an instance.
func (l *Ledger) ChildrenOf(instance types.UID) []v1alpha1.OrphanSpec {
	return lookUp(l, &l.indexes.byInstance, instance)
}

// Unlisted returns a consumer's children at the provider and on the host that no inventory lists, and the claims that its StatefulSets
// have left.
func (l *Ledger) Unlisted(export v1alpha1.ExportKey, consumer logicalcluster.Name) []v1alpha1.OrphanSpec {
	return lookUp(l, &l.indexes.unlisted, consumerKey{export, consumer})
}

// ClaimsOf returns the claims that StatefulSets or releases with this key have left, in any workspace and on any host.
func (l *Ledger) ClaimsOf(statefulSet v1alpha1.ObjectKey) []v1alpha1.OrphanSpec {
	return lookUp(l, &l.indexes.byStatefulSet, statefulSet)
}

// Reports returns the children that are only reported, since they are in the consumer's workspace.
func (l *Ledger) Reports(export v1alpha1.ExportKey, consumer logicalcluster.Name) []v1alpha1.OrphanSpec {
	return lookUp(l, &l.indexes.reports, consumerKey{export, consumer})
}

// AnyIn says whether a child in a container matches. It doesn't tell hosts apart. matches must not use the ledger.
func (l *Ledger) AnyIn(container deletion.Place, matches func(v1alpha1.OrphanSpec) bool) bool {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	for id := range l.indexes.byContainer[onAnyHost(container)] {
		if matches(l.records[id].Spec) {
			return true
		}
	}
	return false
}
