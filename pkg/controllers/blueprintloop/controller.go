// Package blueprintloop is the controller of blueprints. It decides when a blueprint is reconciled: at start, when another replica has
// changed it, when its instances, its consumers or a kind that it uses have changed, when a request could not finish its work, and
// periodically. blueprint.Reconciler does the work.
package blueprintloop

import (
	"cmp"
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
)

const (
	// Workers is how many blueprints are reconciled at a time. Compiling waits for a CPU slot; the rest waits for kcp, so that
	// a few slow workspaces must not hold all workers.
	Workers = 4
	// rolloutWorkers is how many rollouts are moved on at a time. That takes some reads of etcd.
	rolloutWorkers = 2
	// rejectedRetryFirst is the first pause before a stored blueprint that doesn't compile is compiled again. The pauses
	// double up to the resync.
	rejectedRetryFirst = time.Second
	// reconcileTimeout bounds one reconciliation, so that a workspace that hangs can't keep a worker from the blueprints of
	// others. Building storage may take 30 s of it.
	reconcileTimeout = time.Minute
	// overduePause is the longest pause before another look at a rollout whose step has timed out, although it has not stopped: krop
	// is still moving instances, and each has its own time.
	overduePause = 10 * time.Second
	// defaultResync bounds how long a change can matter that krop has not noticed.
	defaultResync = 10 * time.Minute
	// delayJitter spreads what is due together, as a part of each delay.
	delayJitter = 0.2
)

// Reconciler brings blueprints into the state that they should have. blueprint.Reconciler implements it.
type Reconciler interface {
	// Expect is called with every blueprint that is stored, before it waits for a worker.
	Expect(stored *unstructured.Unstructured)
	// Listed is called when all stored blueprints were passed to Expect.
	Listed()
	// Load serves a blueprint that was stored at start, without asking planes.
	Load(ctx context.Context, key v1alpha1.InstanceKey) error
	// Loaded is called once, after the last Load.
	Loaded()
	// Reconcile serves and publishes a blueprint. exists says whether it is stored. After an error, the controller tries again.
	Reconcile(ctx context.Context, key v1alpha1.InstanceKey) (exists bool, err error)
	// RollOut only moves the rollout of a blueprint on. After an error, the controller tries again.
	RollOut(ctx context.Context, key v1alpha1.InstanceKey) error
	// FollowRollout lets instances be moved as the stored state of a rollout says. After an error, the controller tries again.
	FollowRollout(ctx context.Context, key v1alpha1.InstanceKey) error
	// StepEnds is the time until a step of a blueprint's rollout times out; false if nothing can time out.
	StepEnds(key v1alpha1.InstanceKey) (after time.Duration, ok bool)
	// Uses says whether a change of the group's kinds on a plane may change how a blueprint compiles. An empty group stands for all.
	Uses(key v1alpha1.InstanceKey, target v1alpha1.Target, group string) bool
}

// Config is what a Controller is made from. No field may be nil.
type Config struct {
	Queue      *Queue
	Reconciler Reconciler
	Kinds      *kindwatch.Watcher
	// Resync is how often each blueprint is reconciled without an event; ten minutes if zero.
	Resync time.Duration
}

// Controller takes blueprints from its queue, and has them reconciled.
type Controller struct {
	queue      *Queue
	reconciler Reconciler
	kinds      *kindwatch.Watcher
	resync     time.Duration
	// rejected is the backoff of blueprints that don't compile. It grows, since compiling takes CPU time.
	rejected workqueue.TypedRateLimiter[v1alpha1.InstanceKey]

	mutex   sync.Mutex
	known   sets.Set[v1alpha1.InstanceKey] // those that are stored, as far as is known
	untried sets.Set[v1alpha1.InstanceKey] // those of the first list that have not been tried; nil once Loaded was called
	listed  bool                           // the first list is complete
	counted conditionCounts
	seen    map[v1alpha1.InstanceKey]string          // hash of all of a blueprint but how its rollout is
	hosts   map[v1alpha1.InstanceKey]kindwatch.Plane // the Hosts that blueprints are compiled against

	published map[v1alpha1.InstanceKey]publication
}

// New makes the controller. Run starts it.
func New(config Config) *Controller {
	registerMetrics()
	resync := cmp.Or(config.Resync, defaultResync)
	return &Controller{
		queue: config.Queue, reconciler: config.Reconciler, kinds: config.Kinds, resync: resync,
		rejected: workqueue.NewTypedItemExponentialFailureRateLimiter[v1alpha1.InstanceKey](rejectedRetryFirst, resync),
		known:    sets.New[v1alpha1.InstanceKey](), untried: sets.New[v1alpha1.InstanceKey](),
		counted: conditionCounts{}, seen: map[v1alpha1.InstanceKey]string{}, hosts: map[v1alpha1.InstanceKey]kindwatch.Plane{},
		published: map[v1alpha1.InstanceKey]publication{},
	}
}

// Run works until ctx ends, and returns ctx's error when its workers have ended. It runs once.
func (c *Controller) Run(ctx context.Context, blueprints informer.Source) error {
	return c.RunWith(ctx, func(handler informer.Handler[Stored]) error { return informer.Run(ctx, blueprints, handler) })
}

// RunWith is Run with another source of events. It works until inform returns.
func (c *Controller) RunWith(ctx context.Context, inform func(informer.Handler[Stored]) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for range Workers {
		workers.Go(func() { c.work(ctx) })
	}
	for range rolloutWorkers {
		workers.Go(func() { c.rollOut(ctx, c.queue.rollouts, c.reconciler.RollOut) })
		workers.Go(func() { c.rollOut(ctx, c.queue.toFollow, c.reconciler.FollowRollout) })
	}
	defer workers.Wait()
	defer c.queue.shutDown()
	defer cancel()
	c.watchKinds(ctx, kindwatch.Plane{Target: v1alpha1.TargetHost})
	return inform(events{ctx, c})
}

// work takes blueprints from the queue until it is shut down.
func (c *Controller) work(ctx context.Context) {
	for {
		key, stopped := c.queue.blueprints.Get()
		if stopped {
			return
		}
		if c.isUntried(key) {
			c.load(ctx, key)
		} else {
			c.reconcile(ctx, key)
		}
		c.tried(key)
		c.queue.blueprints.Done(key)
	}
}

func (c *Controller) reconcile(ctx context.Context, key v1alpha1.InstanceKey) {
	exists := true
	err := fairqueue.Safely(ctx, reconcileTimeout, key, func(ctx context.Context, key v1alpha1.InstanceKey) (err error) {
		exists, err = c.reconciler.Reconcile(ctx, key)
		return err
	})
	if ctx.Err() == nil {
		c.finish(ctx, key, exists, err)
	}
}

// finish decides when a blueprint is reconciled again without an event.
func (c *Controller) finish(ctx context.Context, key v1alpha1.InstanceKey, exists bool, err error) {
	switch {
	case apierrors.IsInvalid(err): // it waits for a kind, whose change is mostly an event
		c.queue.blueprints.AddAfter(key, wait.Jitter(c.rejected.When(key), delayJitter))
	case err != nil:
		klog.FromContext(ctx).Info("blueprint is not as stored yet", "cluster", key.Cluster, "blueprint", key.Name, "err", err)
		c.queue.blueprints.AddRateLimited(key)
	default:
		c.queue.blueprints.Forget(key)
		c.rejected.Forget(key)
		if !exists {
			c.remove(key)
			return
		}
		c.add(ctx, key) // if it was created again during its deletion, it was removed after its event
		c.queue.blueprints.AddAfter(key, wait.Jitter(c.resync, delayJitter))
	}
	c.awaitStep(key)
	c.repeatWhileKindsSettle(key)
}

// rollOut moves rollouts on until the controller ends.
func (c *Controller) rollOut(ctx context.Context, due *fairqueue.Workqueue[v1alpha1.InstanceKey], do func(context.Context, v1alpha1.InstanceKey) error) {
	due.Work(ctx, reconcileTimeout, func(limited context.Context, key v1alpha1.InstanceKey) error {
		err := do(limited, key)
		if err == nil {
			c.awaitStep(key)
		} else if ctx.Err() == nil {
			klog.FromContext(ctx).V(2).Info("rollout is tried again", "cluster", key.Cluster, "blueprint", key.Name, "err", err)
		}
		return err
	})
}

// awaitStep looks at a rollout again when its present step times out.
func (c *Controller) awaitStep(key v1alpha1.InstanceKey) {
	if after, ok := c.reconciler.StepEnds(key); ok && after > 0 {
		c.queue.RollOutAfter(key, after)
	} else if ok {
		c.queue.RollOutAfter(key, min(max(-after, time.Second), overduePause))
	}
}
