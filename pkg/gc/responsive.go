package gc

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file says which changes count for the throttle. A change is only delayed, never dropped: the next pass reads the child.

// intent is what users and providers have asked of an instance. When it changes, its children are expected to.
type intent struct {
	generation, revision int64
	deleting             bool
}

// setIntent empties the buckets of an instance whose intent has changed. The mutex is held.
func (x *index) setIntent(i *indexed, instance *unstructured.Unstructured) {
	now := intent{instance.GetGeneration(), i.progress.revision, instance.GetDeletionTimestamp() != nil}
	if now != i.intent {
		i.intent = now
		x.throttle.reset(i.key)
	}
}

func (x *index) isLiving(uid types.UID) bool {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	i, ok := x.instances[uid]
	return ok && !i.intent.deleting
}

func (s planeResource) keyOf(namespace, name string) v1alpha1.ObjectKey {
	return v1alpha1.ObjectKey{Target: s.target, GroupResource: s.gvr.GroupResource(), Namespace: namespace, Name: name}
}

// childPause counts an event of a child, and returns how long its pass has to wait.
func (k *servedKind) childPause(uid types.UID, key v1alpha1.InstanceKey, of planeResource, eventType watch.EventType, child metav1.Object) (pause time.Duration) {
	if !k.index.isLiving(uid) || !k.owns(key.Cluster) {
		return 0
	}
	source := changeSource{object: of.keyOf(child.GetNamespace(), child.GetName()), deleted: eventType == watch.Deleted}
	if !source.deleted {
		pause = k.controller.config.Composer.RevertPause(uid, child.GetUID())
	}
	if source.deleted || eventType == watch.Modified && !k.controller.observed.has(key, versionOf(child)) {
		pause = max(pause, k.index.throttle.count(key, source, source.object, time.Now()))
	}
	return pause
}

// renewThrottled finds the objects that the status has to name. No event says that they have calmed down, so it asks for another pass.
func (r *reconciler) renewThrottled() {
	if r.throttled = r.kind.index.throttle.throttled(r.key, time.Now()); len(r.throttled) > 0 {
		r.controller.enqueueAfter(r.key, resync, throttledPause)
	}
}
