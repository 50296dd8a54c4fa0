// Package kinds is the runtime of krop's own kinds. A kind brings an Admission and a Reconciler, and gets the rest from here:
//
//   - REST serves and stores its objects (rest.go, admission.go).
//   - Controller runs a Loop for each, with backoff, recovery from panics, metrics and liveness (controller.go, loop.go).
//   - Objects reads them, and reports their status (objects.go, status.go).
//   - Provider says whether their workspace is lost (provider.go, workspace.go).
//
// The kinds are in the folders below. example_test.go has a whole one.
package kinds

import (
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/storage/leases"
)

// Runtime is what all kinds of one server share. Its fields don't change once it is used. Safe for concurrent use.
type Runtime struct {
	Providers Providers
	// GracePeriod is how long krop keeps the objects of a provider whose workspace it has lost.
	GracePeriod time.Duration
	// Leases is nil if there can be no other replica.
	Leases *leases.Leases
	Events *events.Recorder
	Limits budget.Limits

	mutex      sync.Mutex
	workspaces map[logicalcluster.Name]*workspace
}

// Owns says whether this replica writes for the objects of a workspace. When that changes, their loops make a pass.
func (r *Runtime) Owns(cluster logicalcluster.Name) bool { return r.Leases.Owns(cluster) }

// Tick is for the liveness probe. It is the present time, or the earliest deadline that a running pass has missed.
func (r *Runtime) Tick() time.Time {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	tick := time.Now()
	for _, w := range r.workspaces {
		for loop := range w.loops {
			if deadline := loop.deadline.Load(); deadline != nil && deadline.Before(tick) {
				tick = *deadline
			}
		}
	}
	return tick
}

// join adds a loop to its workspace, which is followed for as long as it has one.
func (r *Runtime) join(loop *Loop) *workspace {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.workspaces == nil {
		r.workspaces = map[logicalcluster.Name]*workspace{}
	}
	cluster := loop.Key.Cluster
	if r.workspaces[cluster] == nil {
		r.workspaces[cluster] = followWorkspace(r, cluster)
	}
	r.workspaces[cluster].loops.Insert(loop)
	return r.workspaces[cluster]
}

func (r *Runtime) leave(loop *Loop) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if w := loop.workspace; w.loops.Delete(loop).Len() == 0 {
		w.stop()
		delete(r.workspaces, w.cluster)
	}
}
