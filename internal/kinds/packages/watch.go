package packages

import (
	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// objectEvents wake a workspace's loop when an object of one kind changes in a way that a Package's status shows. Most events are
// about counters.
type objectEvents struct {
	*Controller
	seen map[v1alpha1.InstanceKey]observed
}

type observed struct {
	key        v1alpha1.InstanceKey
	generation int64
	// notReady is empty if the object is ready. published identifies the spec of a blueprint's newest revision.
	notReady                         problem
	published                        string
	isDeleting, isHeld, hasInstances bool
}

func newObjectEvents(c *Controller) *objectEvents {
	return &objectEvents{Controller: c, seen: map[v1alpha1.InstanceKey]observed{}}
}

// Decode implements informer.Handler.
func (*objectEvents) Decode(object *unstructured.Unstructured) observed {
	instances, _, _ := unstructured.NestedInt64(object.Object, "status", "instances")
	notReady := whyNotReady(object)
	if notReady.reason == v1alpha1.ReasonRolloutProgressing {
		notReady.message = "" // it counts instances
	}
	return observed{
		key: v1alpha1.InstanceKey{Cluster: logicalcluster.From(object), Name: object.GetName()}, generation: object.GetGeneration(),
		notReady: notReady, published: textAt(object.Object, "status", "observedSpecHash"),
		isHeld: whyNotDeletable(object) != "", isDeleting: object.GetDeletionTimestamp() != nil, hasInstances: instances > 0,
	}
}

// Put implements informer.Handler.
func (e *objectEvents) Put(object observed) {
	if e.seen[object.key] != object {
		e.seen[object.key] = object
		e.wake(object.key.Cluster)
	}
}

// Gone implements informer.Handler.
func (e *objectEvents) Gone(last observed) {
	delete(e.seen, last.key)
	e.wake(last.key.Cluster)
}

// Synced implements informer.Handler.
func (*objectEvents) Synced() {}

// revisionEvents wake a workspace's loop when a revision of a blueprint is deleted. It may have been the last to name a Function.
type revisionEvents struct{ *Controller }

func (revisionEvents) Decode(object *unstructured.Unstructured) logicalcluster.Name {
	return logicalcluster.From(object)
}

func (revisionEvents) Put(logicalcluster.Name)            {}
func (e revisionEvents) Gone(cluster logicalcluster.Name) { e.wake(cluster) }
func (revisionEvents) Synced()                            {}

func (c *Controller) wake(cluster logicalcluster.Name) {
	if r, hasPackages := c.loops.Get(kinds.Key{Cluster: cluster}); hasPackages {
		r.hasEvents.Store(true)
		r.loop.Wake()
	}
}
