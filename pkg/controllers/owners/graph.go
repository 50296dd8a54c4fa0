package owners

import (
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// owner identifies an object that may own others.
type owner struct {
	cluster   logicalcluster.Name
	namespace string // empty if it may own objects of all namespaces
	name      string
	uid       types.UID
	isChild   bool
}

func ownerOf(object metav1.Object) owner {
	return owner{logicalcluster.From(object), object.GetNamespace(), object.GetName(), object.GetUID(), parentOf(object) != ""}
}

// passesOn says whether its deletion counts for the instances that it owns. A child takes none along: it may go because of a provider or an
// absence, and nothing in it tells whether the consumer has asked for that.
func (o owner) passesOn(policy metav1.DeletionPropagation) bool {
	return !o.isChild || policy == metav1.DeletePropagationOrphan
}

// mayOwn says whether a reference in this instance can mean the owner. Anybody can write any UID.
func (o owner) mayOwn(key v1alpha1.InstanceKey) bool {
	return o.cluster == key.Cluster && (o.namespace == "" || o.namespace == key.Namespace)
}

// dependent is an instance with owners.
type dependent struct {
	key v1alpha1.InstanceKey
	uid types.UID
	// owners has no bindings: nested instances go with their parents.
	owners []metav1.OwnerReference
	// expires is set if a request is only about to store it.
	expires time.Time
}

func dependentOf(export v1alpha1.ExportKey, instance metav1.Object) dependent {
	return dependent{
		key: v1alpha1.InstanceKey{Export: export, Cluster: logicalcluster.From(instance), Namespace: instance.GetNamespace(), Name: instance.GetName()},
		uid: instance.GetUID(), owners: slices.DeleteFunc(slices.Clone(instance.GetOwnerReferences()), engine.IsBinding),
	}
}

// nodeID is the UID of a stored instance, or the key of one that a request is about to store.
type nodeID struct {
	uid      types.UID
	expected v1alpha1.InstanceKey
}

// sighting is a deletion of an owner that krop has seen, and not stored yet.
type sighting struct {
	owner
	policy metav1.DeletionPropagation
	at     time.Time
	// by is the watch that has seen it; zero if the owner is an instance.
	by claimed
}

// graph finds the instances that an object owns. It may be outdated, so storage is read before any change. Safe for concurrent use.
type graph struct {
	mutex     sync.Mutex
	nodes     map[nodeID]dependent
	owned     map[types.UID]sets.Set[nodeID]
	sightings map[v1alpha1.InstanceKey][]sighting
}

func newGraph() *graph {
	return &graph{nodes: map[nodeID]dependent{}, owned: map[types.UID]sets.Set[nodeID]{}, sightings: map[v1alpha1.InstanceKey][]sighting{}}
}

// put replaces a node. One without owners is removed.
func (g *graph) put(id nodeID, now dependent) (isNew bool) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	_, known := g.nodes[id]
	g.remove(id)
	for _, reference := range now.owners {
		if g.owned[reference.UID] == nil {
			g.owned[reference.UID] = sets.New[nodeID]()
		}
		g.owned[reference.UID].Insert(id)
		g.nodes[id] = now
	}
	return !known && len(now.owners) > 0
}

// remove needs the mutex.
func (g *graph) remove(id nodeID) {
	for _, reference := range g.nodes[id].owners {
		if g.owned[reference.UID].Delete(id).Len() == 0 {
			delete(g.owned, reference.UID)
		}
	}
	delete(g.nodes, id)
}

// prune removes the nodes that have expired, and returns the others.
func (g *graph) prune(now time.Time) (left []dependent) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	for id, node := range g.nodes {
		if node.expires.IsZero() || node.expires.After(now) {
			left = append(left, node)
		} else {
			g.remove(id)
		}
	}
	return left
}

// dependents may have an instance twice.
func (g *graph) dependents(of owner) (found []dependent) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	for id := range g.owned[of.uid] {
		if node := g.nodes[id]; of.mayOwn(node.key) {
			found = append(found, node)
		}
	}
	return found
}

// isAbove says whether an instance is another one, or owns it, directly or through other instances.
func (g *graph) isAbove(upper, lower types.UID) bool {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	seen := sets.New(lower)
	for next := []types.UID{lower}; len(next) > 0; next = next[1:] {
		for _, reference := range g.nodes[nodeID{uid: next[0]}].owners {
			if !seen.Has(reference.UID) {
				seen.Insert(reference.UID)
				next = append(next, reference.UID)
			}
		}
	}
	return seen.Has(upper)
}

// addSighting keeps a sighting for the instances that it concerns, in place of an earlier one of the owner. An export's watch
// only counts for its own instances.
func (g *graph) addSighting(seen sighting) (concerned []v1alpha1.InstanceKey) {
	dependents := g.dependents(seen.owner)
	g.mutex.Lock()
	defer g.mutex.Unlock()
	for _, each := range dependents {
		if seen.by == (claimed{}) || seen.by.export == each.key.Export {
			others := slices.DeleteFunc(g.sightings[each.key], func(other sighting) bool { return other.uid == seen.uid })
			g.sightings[each.key] = append(others, seen)
			concerned = append(concerned, each.key)
		}
	}
	return concerned
}

func (g *graph) sightingsFor(key v1alpha1.InstanceKey) []sighting {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return slices.Clone(g.sightings[key])
}

func (g *graph) dropSightings(key v1alpha1.InstanceKey, done []sighting) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	g.sightings[key] = slices.DeleteFunc(g.sightings[key], func(seen sighting) bool { return slices.Contains(done, seen) })
	if len(g.sightings[key]) == 0 {
		delete(g.sightings, key)
	}
}
