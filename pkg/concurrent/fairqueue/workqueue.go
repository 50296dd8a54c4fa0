package fairqueue

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Config is what a Workqueue is made from.
type Config[K comparable] struct {
	// Name labels client-go's metrics of the queue. Without one, there are none.
	Name     string
	TenantOf func(K) string
	// UrgentInARow is how many urgent keys are taken for each other one, if both wait; at least 1.
	UrgentInARow int
	// A key that fails is tried again after RetryFirst, and twice as late each time up to RetryMost.
	RetryFirst, RetryMost time.Duration
}

// ByWorkspace is the TenantOf by which workspaces take turns.
func ByWorkspace(key v1alpha1.InstanceKey) string { return key.Cluster.String() }

// Workqueue is client-go's, but urgent keys come first, and tenants take turns. Safe for concurrent use.
//
// controller-runtime's priorityqueue knows no tenants, and importing it competes for client-go's one provider of metrics.
type Workqueue[K comparable] struct {
	workqueue.TypedRateLimitingInterface[K]
	order *order[K]
}

// NewWorkqueue returns an empty queue, which has to be shut down.
func NewWorkqueue[K comparable](config Config[K]) *Workqueue[K] {
	order := &order[K]{Config: config}
	due := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[K]{Name: config.Name, Queue: order})
	delayed := workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[K]{Name: config.Name, Queue: due})
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[K](config.RetryFirst, config.RetryMost)
	return &Workqueue[K]{workqueue.NewTypedRateLimitingQueueWithConfig(backoff, workqueue.TypedRateLimitingQueueConfig[K]{DelayingQueue: delayed}), order}
}

// SetUrgent takes effect when the key is added. An urgent key is remembered until it is set back.
func (q *Workqueue[K]) SetUrgent(key K, isUrgent bool) {
	if isUrgent {
		q.order.urgentKeys.Store(key, struct{}{})
	} else {
		q.order.urgentKeys.Delete(key)
	}
}

// Work is one worker. It calls do Safely with each key until the queue is shut down, and retries a key that fails.
func (q *Workqueue[K]) Work(ctx context.Context, timeout time.Duration, do func(context.Context, K) error) {
	for key, closed := q.Get(); !closed && ctx.Err() == nil; key, closed = q.Get() {
		if Safely(ctx, timeout, key, do) != nil {
			q.AddRateLimited(key)
		} else {
			q.Forget(key)
		}
		q.Done(key)
	}
}

// Safely calls do with a time limit. A panic is logged and returned as an error, so that only this key fails.
func Safely[K comparable](ctx context.Context, timeout time.Duration, key K, do func(context.Context, K) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer func() {
		if panicked := recover(); panicked != nil {
			err = fmt.Errorf("panic: %v (at %v)", panicked, key)
			klog.FromContext(ctx).Error(err, "worker panicked", "stack", string(debug.Stack()))
		}
	}()
	return do(ctx, key)
}

// order implements workqueue.Queue. The workqueue's lock guards the priorities.
type order[K comparable] struct {
	Config[K]
	priorities[string, K]
	urgentKeys sync.Map
}

func (o *order[K]) Push(key K) {
	queue := &o.background
	if _, isUrgent := o.urgentKeys.Load(key); isUrgent {
		queue = &o.urgent
	}
	queue.push(key, o.TenantOf(key))
}

func (o *order[K]) Touch(key K) {
	if _, isUrgent := o.urgentKeys.Load(key); isUrgent && o.background.remove(key, o.TenantOf(key)) {
		o.urgent.push(key, o.TenantOf(key))
	}
}

func (o *order[K]) Pop() K {
	key, _ := o.pop(max(o.UrgentInARow, 1), func(string) bool { return true }) // the workqueue has asked Len
	return key
}
