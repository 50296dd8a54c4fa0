package gc

import (
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Tracker follows the bindings of exports. kcp.Bindings implements it.
type Tracker interface {
	Track(export v1alpha1.ExportKey) error
	Untrack(export v1alpha1.ExportKey)
}

// Exports is the set of exports whose instances are reconciled and whose bindings are followed. The reconciler of blueprints writes it.
// Safe for concurrent use.
type Exports struct {
	instances *InstanceController
	bindings  Tracker
}

// NewExports makes the set of a controller.
func NewExports(instances *InstanceController, bindings Tracker) *Exports {
	return &Exports{instances: instances, bindings: bindings}
}

// Serve adds an export, or replaces its programs and storage. The caller has to repeat the call after an error.
func (e *Exports) Serve(export v1alpha1.ExportKey, programs *registry.Programs, records *registry.Records) error {
	if err := e.bindings.Track(export); err != nil {
		return fmt.Errorf("following the bindings of %s: %w", export.Name, err)
	}
	e.instances.Serve(export, programs, records)
	return nil
}

// Stop removes an export. It also forgets its bindings, since a later export of the same name may be a different one.
func (e *Exports) Stop(export v1alpha1.ExportKey) {
	e.instances.Stop(export)
	e.bindings.Untrack(export)
}

// Again enqueues all instances of an export.
func (e *Exports) Again(export v1alpha1.ExportKey) { e.instances.EnqueueAll(export) }

// Abandon says that nothing in consumers' workspaces can be deleted for the export's instances.
func (e *Exports) Abandon(export v1alpha1.ExportKey) { e.instances.Abandon(export) }

// forgetChildrenIn drops what is cached for the instances of a consumer. Its bindings decide what krop may see.
func (l *InstanceController) forgetChildrenIn(consumer logicalcluster.Name) {
	for _, kind := range l.allKinds() {
		for uid, key := range kind.index.in(consumer) {
			l.config.Cache.Forget(uid)
			l.resume(key)
		}
	}
}

// Handle tells the controller what has happened to the bindings of an export.
func (l *InstanceController) Handle(happened kcp.Event) {
	if happened.Type == kcp.BindingChanged || happened.Type == kcp.BindingRemoved {
		l.forgetChildrenIn(happened.Cluster)
	}
	switch happened.Type {
	case kcp.BindingsListed:
		l.BindingsListed(happened.Export)
	case kcp.BindingChanged:
		if happened.Deleting != "" {
			l.BindingDeleting(happened.Export, happened.Cluster, happened.Deleting, happened.Orphaning)
		}
		l.BindingChanged(happened.Export, happened.Cluster, true)
	case kcp.BindingAdded, kcp.BindingRemoved:
		l.BindingChanged(happened.Export, happened.Cluster, happened.Type == kcp.BindingAdded)
	}
}
