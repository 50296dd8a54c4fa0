package blueprintloop

import (
	"context"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
)

// load serves a blueprint that was stored at start. One that fails must not keep krop from getting ready.
func (c *Controller) load(ctx context.Context, key v1alpha1.InstanceKey) {
	if err := fairqueue.Safely(ctx, reconcileTimeout, key, c.reconciler.Load); err != nil && ctx.Err() == nil {
		klog.FromContext(ctx).Info("blueprint could not be loaded yet", "cluster", key.Cluster, "blueprint", key.Name, "err", err)
	}
}

// isUntried says whether a blueprint was stored at start, and was not tried yet.
func (c *Controller) isUntried(key v1alpha1.InstanceKey) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.untried.Has(key)
}

func (c *Controller) tried(key v1alpha1.InstanceKey) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.untried.Delete(key)
	c.checkLoaded()
}

// allListed is called when all stored blueprints are known. If a source of RunWith says so again, it may have lost events.
func (c *Controller) allListed() {
	c.reconciler.Listed()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.listed = true
	if c.untried == nil {
		c.enqueueAll()
	}
	c.checkLoaded()
}

// checkLoaded calls Loaded once all blueprints of the first list have been tried. Reconcile comes only then, since planes may be slow. The
// mutex is held.
func (c *Controller) checkLoaded() {
	if c.listed && c.untried != nil && len(c.untried) == 0 {
		c.untried = nil
		c.enqueueAll()
		c.reconciler.Loaded()
		close(c.queue.loaded)
	}
}

// enqueueAll is called with the mutex.
func (c *Controller) enqueueAll() {
	for key := range c.known {
		c.queue.blueprints.Add(key)
	}
}
