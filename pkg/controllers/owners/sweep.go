package owners

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
)

// sweepDelay gathers the deletions in a namespace, so that they share one list of each claimed kind.
const sweepDelay = 2 * time.Second

// sweeps are the namespaces in which instances went with the policy Background, as keys without a name. Safe for concurrent use.
type sweeps struct {
	queue *fairqueue.Workqueue[v1alpha1.InstanceKey]

	mutex   sync.Mutex
	deleted map[v1alpha1.InstanceKey][]types.UID
}

func newSweeps() *sweeps {
	return &sweeps{queue: newQueue(), deleted: map[v1alpha1.InstanceKey][]types.UID{}}
}

func (s *sweeps) add(key v1alpha1.InstanceKey, uid types.UID) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	key.Name = ""
	s.deleted[key] = append(s.deleted[key], uid)
	s.queue.AddAfter(key, sweepDelay)
}

func (s *sweeps) take(in v1alpha1.InstanceKey) sets.Set[types.UID] {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	defer delete(s.deleted, in)
	return sets.New(s.deleted[in]...)
}

// sweep deletes what the instances have owned. It tries only once: kcp does the same, minutes later.
func (c *Collector) sweep(ctx context.Context, in v1alpha1.InstanceKey) error {
	deleted := c.sweeps.take(in)
	if len(deleted) == 0 {
		return nil
	}
	if _, err := c.propagateToClaimed(ctx, in, deleted, metav1.DeletePropagationBackground); err != nil {
		loggerOf(ctx, in).V(2).Info("objects of deleted owners are left to kcp", "err", err)
	}
	return nil
}
