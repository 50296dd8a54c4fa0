package kinds

import (
	"context"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent/informer"
)

// Reconciler looks after the object of one key, also if that is deleted and created again. Its methods are called from one goroutine, on
// every replica. Only the replica that Owns the workspace should write.
type Reconciler interface {
	// Reconcile reads the object, and makes one pass. The next pass follows an event, or the returned pause if that is positive. An error
	// asks for one after a backoff at the latest. ErrGone ends the loop.
	Reconcile(ctx context.Context) (pause time.Duration, _ error)
	// Close is called after the last pass, when the loop's context has ended.
	Close()
}

// Options say how the objects of a kind are reconciled.
type Options struct {
	// Kind is for metrics and logs.
	Kind string
	// Timeout bounds a pass.
	Timeout time.Duration
	// ByWorkspace gives all objects of a workspace one loop, whose key has no name.
	ByWorkspace bool
}

// Controller runs a goroutine for each stored object of a kind, so that one that hangs delays no other. A queue with workers could not
// promise that. Safe for concurrent use.
type Controller[R Reconciler] struct {
	runtime       *Runtime
	options       Options
	newReconciler func(*Loop) R

	mutex   sync.Mutex
	running context.Context // loops run under it; nil before Open and after Run
	members map[Key]member[R]
	ended   sync.WaitGroup
}

type member[R Reconciler] struct {
	reconciler R
	loop       *Loop
}

// NewController starts nothing. newReconciler must return quickly, and must not call the controller.
func NewController[R Reconciler](runtime *Runtime, options Options, newReconciler func(*Loop) R) *Controller[R] {
	registerMetrics(options.Kind)
	return &Controller[R]{runtime: runtime, options: options, newReconciler: newReconciler, members: map[Key]member[R]{}}
}

// Open lets Follow start loops before Run is called. They end with ctx, or with Run.
func (c *Controller[R]) Open(ctx context.Context) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.running = ctx
}

// IsOpen says whether Follow can start loops.
func (c *Controller[R]) IsOpen() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.running != nil
}

// Run calls Follow for each object of the source, and for each of its events. It returns ctx's error when all reconcilers are closed.
func (c *Controller[R]) Run(ctx context.Context, source informer.Source) error {
	c.Open(ctx)
	err := informer.Run(ctx, source, handler[R]{c})
	c.mutex.Lock()
	for _, m := range c.members {
		m.loop.stop()
	}
	c.running = nil
	c.mutex.Unlock()
	c.ended.Wait()
	return err
}

// Get returns the reconciler of a key, if it has one.
func (c *Controller[R]) Get(key Key) (R, bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	m, known := c.members[key]
	return m.reconciler, known
}

// Follow wakes the loop of a key, or starts one. It returns false if there is none, and the controller is not open.
func (c *Controller[R]) Follow(key Key) (R, bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	m, known := c.members[key]
	if known {
		m.loop.Wake()
	}
	if known || c.running == nil {
		return m.reconciler, known
	}
	log := klog.FromContext(c.running).WithValues("cluster", key.Cluster)
	if key.Name != "" {
		log = log.WithValues(strings.ToLower(c.options.Kind), key.Name)
	}
	m.loop = newLoop(klog.NewContext(c.running, log), c.runtime, c.options, key)
	m.reconciler = c.newReconciler(m.loop)
	c.members[key] = m
	c.ended.Go(func() { m.loop.run(m.reconciler, func() bool { return c.forget(key) }) })
	return m.reconciler, true
}

// forget removes the loop of an object that is gone, unless an event has come since: it may have been created again.
func (c *Controller[R]) forget(key Key) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if len(c.members[key].loop.woken) > 0 {
		return false
	}
	delete(c.members, key)
	return true
}

// handler is a Controller as an informer.Handler. Events only say which object to look at.
type handler[R Reconciler] struct{ controller *Controller[R] }

func (h handler[R]) Decode(object *unstructured.Unstructured) Key {
	key := KeyOf(object)
	if h.controller.options.ByWorkspace {
		key.Name = ""
	}
	return key
}

func (h handler[R]) Put(key Key)  { h.controller.Follow(key) }
func (h handler[R]) Gone(key Key) { h.controller.Follow(key) }
func (handler[R]) Synced()        {}
