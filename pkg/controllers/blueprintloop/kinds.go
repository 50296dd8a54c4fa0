package blueprintloop

import (
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
)

// watchKinds watches the kinds of a plane, and enqueues the blueprints that use a changed one.
func (c *Controller) watchKinds(ctx context.Context, on kindwatch.Plane) {
	c.kinds.Follow(ctx, on, func(changed kindwatch.Group) {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		if c.untried != nil {
			return // all are about to be reconciled
		}
		for key := range c.known {
			if c.uses(key, changed) {
				c.queue.blueprints.Add(key)
			}
		}
	})
}

// watchHost watches the kinds of the Host that a blueprint is compiled against, if it names one.
func (c *Controller) watchHost(ctx context.Context, key v1alpha1.InstanceKey, blueprint *unstructured.Unstructured) {
	var first kindwatch.Plane
	if names, _, _ := unstructured.NestedStringSlice(blueprint.Object, "spec", "hosts", "names"); len(names) > 0 && names[0] != "" {
		first = kindwatch.Plane{Target: v1alpha1.TargetHost, Workspace: key.Cluster, Host: names[0]}
	}
	c.mutex.Lock()
	c.setHost(key, first)
	c.mutex.Unlock()
	if first.Host != "" {
		c.watchKinds(ctx, first)
	}
}

// setHost stops watching a blueprint's earlier Host if no other needs it. The mutex is held.
func (c *Controller) setHost(key v1alpha1.InstanceKey, host kindwatch.Plane) {
	before := c.hosts[key]
	if delete(c.hosts, key); host.Host != "" {
		c.hosts[key] = host
	}
	if before != host && before.Host != "" && !slices.Contains(slices.Collect(maps.Values(c.hosts)), before) {
		c.kinds.Unfollow(before)
	}
}

// repeatWhileKindsSettle reconciles a blueprint again if one of its kinds has just changed, since API servers may still serve the
// old schema. The delay is the time since the change, so that it doubles each time.
func (c *Controller) repeatWhileKindsSettle(key v1alpha1.InstanceKey) {
	ago, recently := c.kinds.LastChange(func(changed kindwatch.Group) bool { return c.uses(key, changed) })
	if recently {
		c.queue.blueprints.AddAfter(key, max(ago, kindwatch.SettleFirst))
	}
}

func (c *Controller) uses(key v1alpha1.InstanceKey, changed kindwatch.Group) bool {
	return changed.Serves(key.Cluster) && c.reconciler.Uses(key, changed.Target, changed.Name)
}

func workspaceOf(key v1alpha1.InstanceKey) kindwatch.Plane {
	return kindwatch.Plane{Target: v1alpha1.TargetProvider, Workspace: key.Cluster}
}
