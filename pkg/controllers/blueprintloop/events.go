package blueprintloop

import (
	"context"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Stored is a blueprint as the informer keeps it.
type Stored struct {
	Key    v1alpha1.InstanceKey
	Object *unstructured.Unstructured
}

// events is the informer.Handler that enqueues blueprints.
type events struct {
	running context.Context // watches of kinds run under it
	*Controller
}

func (events) Decode(object *unstructured.Unstructured) Stored {
	return Stored{Key: keyOf(logicalcluster.From(object), object.GetName()), Object: object}
}

func (e events) Put(blueprint Stored) {
	e.reconciler.Expect(blueprint.Object)
	e.add(e.running, blueprint.Key)
	e.watchHost(e.running, blueprint.Key, blueprint.Object)
	e.count(blueprint.Key, blueprint.Object)
	e.setPublication(blueprint.Key, publicationOf(blueprint.Object))
	e.queue.blueprints.SetUrgent(blueprint.Key, isUnfinished(blueprint.Object))
	if e.onlyRollsOut(blueprint.Key, blueprint.Object) {
		e.queue.toFollow.Add(blueprint.Key)
	} else {
		e.queue.blueprints.Add(blueprint.Key)
	}
}

// Gone decides nothing: the reconciler reads from etcd whether the blueprint is stored.
func (e events) Gone(last Stored) {
	e.setPublication(last.Key, publication{})
	e.mutex.Lock()
	defer e.mutex.Unlock()
	delete(e.seen, last.Key)
	e.queue.blueprints.Add(last.Key)
	e.queue.blueprints.SetUrgent(last.Key, false)
}

func (e events) Synced() { e.allListed() }

// isUnfinished says whether a blueprint is being deleted, or is not Ready with its present spec.
func isUnfinished(blueprint *unstructured.Unstructured) bool {
	conditions, _ := engine.StatusConditions(blueprint) // krop has written them
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	return blueprint.GetDeletionTimestamp() != nil ||
		ready == nil || ready.Status != metav1.ConditionTrue || ready.ObservedGeneration != blueprint.GetGeneration()
}

// add remembers a blueprint, and watches the kinds of its workspace.
func (c *Controller) add(ctx context.Context, key v1alpha1.InstanceKey) {
	c.mutex.Lock()
	c.known.Insert(key)
	if !c.listed {
		c.untried.Insert(key)
	}
	c.mutex.Unlock()
	c.watchKinds(ctx, workspaceOf(key))
}

// remove forgets a blueprint, and stops watching the kinds of its workspace if it was the last one there.
func (c *Controller) remove(key v1alpha1.InstanceKey) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.known.Delete(key)
	delete(c.seen, key)
	c.counted.set(key, nil)
	c.setHost(key, kindwatch.Plane{})
	for other := range c.known {
		if other.Cluster == key.Cluster {
			return
		}
	}
	c.kinds.Unfollow(workspaceOf(key))
}

// onlyRollsOut says whether nothing of a blueprint has changed since its last event but how its rollout is. This replica or another one
// has stored that, and no plane has to be asked.
func (c *Controller) onlyRollsOut(key v1alpha1.InstanceKey, blueprint *unstructured.Unstructured) bool {
	now := hashWithoutRollout(blueprint)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	before := c.seen[key]
	c.seen[key] = now
	return now == before
}

// hashWithoutRollout is the hash of what a blueprint says, without what RollOut writes. The completed revision counts: when it changes,
// the export no longer needs the claims of the one before.
func hashWithoutRollout(blueprint *unstructured.Unstructured) string {
	conditions, _ := engine.StatusConditions(blueprint) // krop has written them
	conditions = slices.DeleteFunc(conditions, func(condition metav1.Condition) bool {
		// Replicas with different allow lists would overwrite each other's AdmissionEnforced and HostsReady without end.
		return condition.Type == v1alpha1.ConditionAdmissionEnforced || condition.Type == v1alpha1.ConditionHostsReady ||
			condition.Type == v1alpha1.ConditionRolledOut || condition.Type == v1alpha1.ConditionInstancesHealthy ||
			condition.Type == v1alpha1.ConditionDefaultInstancesCreated ||
			condition.Type == v1alpha1.ConditionReconciling || condition.Type == v1alpha1.ConditionStalled
	})
	status, _, _ := unstructured.NestedMap(blueprint.Object, "status")
	fields := map[string]any{}
	maps.Copy(fields, status)
	for _, own := range []string{"conditions", "rollout", "instances", "consumers", "notReady"} {
		delete(fields, own)
	}
	completed, _, _ := unstructured.NestedInt64(status, "rollout", "completedRevision")
	return engine.HashOf([]any{
		blueprint.GetUID(), blueprint.GetGeneration(), blueprint.GetDeletionTimestamp(), blueprint.GetLabels(), blueprint.GetAnnotations(),
		blueprint.GetFinalizers(), fields, conditions, completed,
	})
}
