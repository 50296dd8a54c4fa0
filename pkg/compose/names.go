package compose

import (
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
)

// Names keeps requests from creating the same object at the same time: preflight could find the name free for both, so that one of two
// accepted instances would never get its child. The zero value is ready. Safe for concurrent use.
//
// This holds within a process. Between replicas, pkg/registry/instance compares exact names with the stored inventories.
type Names struct {
	mutex    sync.Mutex
	reserved map[objectName]*Reservation
}

// objectName is a child with the workspace or the host that it is on.
type objectName struct {
	cluster logicalcluster.Name
	host    v1alpha1.HostKey
	key     v1alpha1.ObjectKey
}

// Reservation has the names of the children that one request is about to create. A nil Reservation reserves nothing.
type Reservation struct {
	names *Names
	held  []objectName
}

// Reserve begins a reservation. The caller must call End when the children are created.
func (n *Names) Reserve() *Reservation { return &Reservation{names: n} }

// End lets others have the names.
func (r *Reservation) End() {
	if r == nil {
		return
	}
	r.names.mutex.Lock()
	defer r.names.mutex.Unlock()
	for _, name := range r.held {
		delete(r.names.reserved, name)
	}
	r.held = nil
}

// take fails if another request has reserved the name.
func (r *Reservation) take(name objectName) error {
	if r == nil {
		return nil
	}
	r.names.mutex.Lock()
	defer r.names.mutex.Unlock()
	switch r.names.reserved[name] {
	case r:
		return nil
	case nil:
	default:
		return rejection.ErrNameReserved
	}
	if r.names.reserved == nil {
		r.names.reserved = map[objectName]*Reservation{}
	}
	r.names.reserved[name] = r
	r.held = append(r.held, name)
	return nil
}

// reserve reserves the name of a child that the request is about to create.
func (r Request) reserve(key v1alpha1.ObjectKey) error {
	name := objectName{key: key}
	switch key.Target {
	case v1alpha1.TargetConsumer:
		name.cluster = r.Consumer
	case v1alpha1.TargetProvider:
		name.cluster = r.Program.Export.Cluster
	case v1alpha1.TargetHost:
		name.host = r.hostKey()
	}
	return r.Names.take(name)
}
