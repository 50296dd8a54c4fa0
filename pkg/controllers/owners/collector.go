// Package owners follows owner references to and from instances. kcp's garbage collector can't: it doesn't watch the kinds that krop
// serves. The other object has to be an instance too, or of a kind that the instance's API claims.
//
// Unlike in Kubernetes, an absent owner is no reason to delete an instance. It may be missing in a backup, be hidden by a claim, or have been
// deleted with the policy Orphan, of which no trace stays. So krop has to see the deletion begin: in a watch (watch.go), or because it
// deletes the owner itself (dependents.go). It stores what it has seen in the owned instance, and then acts on that (owned.go).
package owners

import (
	"context"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// workers is how many instances, and how many namespaces, are looked at at once. Each takes a few requests.
	workers = 4
	// workTimeout keeps a workspace that hangs from holding a worker.
	workTimeout = 30 * time.Second
	// What has failed is tried again after retryFirst, and twice as long each time up to retryMost. So retryMost is how soon an
	// instance goes after its last user.
	retryFirst = 100 * time.Millisecond
	retryMost  = time.Minute
	// upkeepPeriod is how long a watch runs that no instance needs any more.
	upkeepPeriod = time.Minute
)

// Config is what a Collector is made from.
type Config struct {
	Catalog  *registry.Catalog
	Planes   *plane.Set
	Bindings *kcp.Bindings
	Events   *events.Recorder
	// IsOurs says whether this replica reconciles the instances of a consumer.
	IsOurs func(logicalcluster.Name) bool
}

// Collector is the garbage collector for owner references of which one end is an instance. Each replica runs one for all consumers, since
// only one of them may have seen a deletion. All writes have preconditions. Safe for concurrent use.
type Collector struct {
	config  Config
	graph   *graph
	queue   *fairqueue.Workqueue[v1alpha1.InstanceKey]
	sweeps  *sweeps
	watches *watches
	// listed has the exports of which the graph knows all instances.
	listed sync.Map
	// deleted has the keys for which WasDeleted is true.
	deleted *cache.LRUExpireCache
}

// New makes a collector. It changes nothing before Run.
func New(config Config) *Collector {
	c := &Collector{
		config: config, graph: newGraph(), queue: newQueue(), sweeps: newSweeps(), deleted: cache.NewLRUExpireCache(maxDeleted),
	}
	c.watches = newWatches(c.watch)
	return c
}

// Run works until ctx ends. It can be called once.
func (c *Collector) Run(ctx context.Context) {
	var running sync.WaitGroup
	for range workers {
		running.Go(func() { c.queue.Work(ctx, workTimeout, c.process) })
		running.Go(func() { c.sweeps.queue.Work(ctx, workTimeout, c.sweep) })
	}
	wait.Until(c.upkeep, upkeepPeriod, ctx.Done())
	c.watches.stop()
	c.queue.ShutDown()
	c.sweeps.queue.ShutDown()
	running.Wait()
}

func newQueue() *fairqueue.Workqueue[v1alpha1.InstanceKey] {
	return fairqueue.NewWorkqueue(fairqueue.Config[v1alpha1.InstanceKey]{TenantOf: fairqueue.ByWorkspace, RetryFirst: retryFirst, RetryMost: retryMost})
}

func (c *Collector) process(ctx context.Context, key v1alpha1.InstanceKey) error {
	err := c.collect(ctx, key)
	if err != nil {
		loggerOf(ctx, key).V(2).Info("owners of the instance can't be followed now", "err", err)
	}
	return err
}

func loggerOf(ctx context.Context, key v1alpha1.InstanceKey) klog.Logger {
	return klog.FromContext(ctx).WithValues("export", key.Export.String(), "cluster", key.Cluster, "instance", klog.KRef(key.Namespace, key.Name))
}

// upkeep forgets what has expired, and runs exactly the watches that instances need.
func (c *Collector) upkeep() {
	began := time.Now()
	for _, each := range c.graph.prune(began) {
		c.watchOwners(each)
	}
	c.watches.stopUnusedSince(began.Add(-upkeepPeriod))
}

// Put is called with each version of a stored instance, in their order.
func (c *Collector) Put(export v1alpha1.ExportKey, instance *unstructured.Unstructured) {
	now := dependentOf(export, instance)
	isNew := c.graph.put(nodeID{uid: now.uid}, now)
	c.watchOwners(now)
	if isNew || len(recordedIn(instance)) > 0 {
		c.queue.Add(now.key)
	}
}

// Listed says whether all instances of an export were put.
func (c *Collector) Listed(export v1alpha1.ExportKey, complete bool) {
	if complete {
		c.listed.Store(export, struct{}{})
	} else {
		c.listed.Delete(export)
	}
}

// Forget is called when an instance is not stored or not served any more.
func (c *Collector) Forget(consumer logicalcluster.Name, uid types.UID) {
	c.graph.put(nodeID{uid: uid}, dependent{})
	for _, each := range c.graph.dependents(owner{cluster: consumer, uid: uid}) {
		c.queue.Add(each.key)
	}
}

// saw passes the deletion of an owner on to the instances that it owns.
func (c *Collector) saw(seen sighting) {
	for _, key := range c.graph.addSighting(seen) {
		c.queue.Add(key)
	}
}
