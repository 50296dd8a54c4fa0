package blueprintloop

import (
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// retryFirst and retryMost bound the pause before a blueprint that could not be compiled, published or withdrawn is tried again.
	retryFirst = 200 * time.Millisecond
	retryMost  = 30 * time.Second
	// usagePause gathers changes of what the instances of a blueprint use, and of its consumers.
	usagePause = time.Second
)

// Queue has the blueprints that are due. It is made before the parts that add to it and the Controller that takes from it, so that they
// need not know each other. No method waits. Safe for concurrent use.
type Queue struct {
	catalog *registry.Catalog
	// blueprints can all be due after a start or a changed kind, and each takes several calls to kcp. So those that a provider waits for are urgent.
	blueprints *fairqueue.Workqueue[v1alpha1.InstanceKey]
	// rollouts has the blueprints whose instances have changed. They don't wait for others that are being compiled.
	rollouts *fairqueue.Workqueue[v1alpha1.InstanceKey]
	// toFollow has those whose rollout a replica has just stored. Counting their instances would store a newer count, and so on without a pause.
	toFollow *fairqueue.Workqueue[v1alpha1.InstanceKey]
	loaded   chan struct{}
}

// NewQueue makes the queue of one Controller. The catalog says which blueprint an export belongs to.
func NewQueue(catalog *registry.Catalog) *Queue {
	return &Queue{
		catalog: catalog, loaded: make(chan struct{}),
		blueprints: newWorkqueue("blueprints"), rollouts: newWorkqueue("rollouts"), toFollow: newWorkqueue("stored_rollouts"),
	}
}

func newWorkqueue(name string) *fairqueue.Workqueue[v1alpha1.InstanceKey] {
	return fairqueue.NewWorkqueue(fairqueue.Config[v1alpha1.InstanceKey]{Name: name, TenantOf: fairqueue.ByWorkspace, RetryFirst: retryFirst, RetryMost: retryMost})
}

// keyOf names a blueprint. The key has no Export: krop's own is not known when the queue is made.
func keyOf(workspace logicalcluster.Name, blueprint string) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Cluster: workspace, Name: blueprint}
}

// Loaded is closed when the controller has tried to serve every blueprint that was stored at start.
func (q *Queue) Loaded() <-chan struct{} { return q.loaded }

// Enqueue asks to reconcile a blueprint after usagePause.
func (q *Queue) Enqueue(key v1alpha1.InstanceKey) { q.blueprints.AddAfter(key, usagePause) }

// RollOutAfter asks to move the rollout of a blueprint on after a pause.
func (q *Queue) RollOutAfter(key v1alpha1.InstanceKey, pause time.Duration) {
	q.rollouts.AddAfter(key, pause)
}

// ExportChanged enqueues the blueprint of an export: its consumers or what they use have changed, or the published objects.
func (q *Queue) ExportChanged(export v1alpha1.ExportKey) {
	if blueprint, _ := q.catalog.OwnerOf(export); blueprint != "" {
		q.Enqueue(keyOf(export.Cluster, blueprint))
	}
}

// HostChanged enqueues the blueprints of a Host's workspace.
func (q *Queue) HostChanged(host v1alpha1.HostKey) {
	for export := range q.catalog.ExportsIn(host.Cluster) {
		q.ExportChanged(export)
	}
}

// InstancesChanged enqueues the rollout of an export's blueprint after a pause.
func (q *Queue) InstancesChanged(export v1alpha1.ExportKey, pause time.Duration) {
	if blueprint, _ := q.catalog.OwnerOf(export); blueprint != "" {
		q.RollOutAfter(keyOf(export.Cluster, blueprint), pause)
	}
}

// Handle enqueues the blueprint that an event in kcp concerns.
func (q *Queue) Handle(event kcp.Event) {
	switch event.Type {
	case kcp.BindingAdded, kcp.BindingRemoved, kcp.ExportChanged:
		q.ExportChanged(event.Export)
	case kcp.BindingsListed:
		served, ok := q.catalog.Lookup(event.Export)
		if !ok || served.Programs == nil {
			return
		}
		if state := served.Programs.Rollout(); state.State == v1alpha1.RolloutProgressing || len(state.Stages) > 0 {
			q.ExportChanged(event.Export) // it may have waited until it is known which claims are accepted, or who is in which stage
		}
	}
}

func (q *Queue) shutDown() {
	q.blueprints.ShutDown()
	q.rollouts.ShutDown()
	q.toFollow.ShutDown()
}
