package blueprintloop

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// publication is what other blueprints of a workspace take from one: the schema of a revision, and the identity for their claims. It is
// zero if nothing is published.
type publication struct {
	uid              types.UID
	export, identity string
	revision         int64
}

func publicationOf(blueprint *unstructured.Unstructured) publication {
	revision, _, _ := unstructured.NestedInt64(blueprint.Object, "status", "revision")
	if revision == 0 {
		return publication{}
	}
	export, _, _ := unstructured.NestedString(blueprint.Object, "status", "exportedAPI")
	identity, _, _ := unstructured.NestedString(blueprint.Object, "status", "identityHash")
	return publication{uid: blueprint.GetUID(), export: export, identity: identity, revision: revision}
}

// setPublication enqueues the blueprints that may use the kind of one whose publication has changed.
func (c *Controller) setPublication(key v1alpha1.InstanceKey, now publication) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	before := c.published[key]
	if delete(c.published, key); now.revision != 0 {
		c.published[key] = now
	}
	if now == before || c.untried != nil { // at a start, all are about to be reconciled
		return
	}
	for other := range c.known {
		if other.Cluster == key.Cluster && other != key && (c.mayUse(other, now) || c.mayUse(other, before)) {
			c.queue.blueprints.Add(other)
		}
	}
}

func (c *Controller) mayUse(key v1alpha1.InstanceKey, of publication) bool {
	return of.export != "" && c.reconciler.Uses(key, v1alpha1.TargetProvider, schema.ParseGroupResource(of.export).Group)
}
