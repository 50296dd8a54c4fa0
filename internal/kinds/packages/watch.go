package packages

import (
	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// objectEvents wake a workspace's follower when an object of one kind changes in a way that a Package's status shows. Most events are
// about counters.
type objectEvents struct {
	*Controller
	seen map[v1alpha1.InstanceKey]observed
}

type observed struct {
	key                                          v1alpha1.InstanceKey
	generation                                   int64
	isReady, isStopped, isDeleting, hasInstances bool
}

func newObjectEvents(c *Controller) *objectEvents {
	return &objectEvents{Controller: c, seen: map[v1alpha1.InstanceKey]observed{}}
}

// Decode implements informer.Handler.
func (*objectEvents) Decode(object *unstructured.Unstructured) observed {
	instances, _, _ := unstructured.NestedInt64(object.Object, "status", "instances")
	why := whyNotReady(object)
	return observed{
		key: v1alpha1.InstanceKey{Cluster: logicalcluster.From(object), Name: object.GetName()}, generation: object.GetGeneration(),
		isReady: why == "", isStopped: hasStopped(why), isDeleting: object.GetDeletionTimestamp() != nil, hasInstances: instances > 0,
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

func (e *objectEvents) wake(cluster logicalcluster.Name) {
	if f, hasPackages := e.followers.Get(cluster); hasPackages {
		f.loop.Wake()
	}
}
