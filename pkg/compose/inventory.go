package compose

import (
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// inventory is what a call knows of the children: their rows, and the objects as they were read or written. It asks no plane, and only
// changes between parallel steps.
type inventory struct {
	scope *scope

	// rows are the inventory. When a child is known to be gone, its row loses the UID, so that another child of the same name can
	// be created.
	rows []v1alpha1.ComposedResource
	// stored is the inventory as the call found it.
	stored []v1alpha1.ComposedResource
	// counter is what children note when they are written. It is stored before that.
	counter int64
	// workloadChanged says that this call, or one that was interrupted, has changed a workload for a new revision.
	workloadChanged bool
	// unstored says that rows must be stored before the next children are written.
	unstored bool
	children map[v1alpha1.ObjectKey]*childState
	// readings are the children as the work has found them at its beginning.
	readings []reading
	// observed are the existing children. In a dry run, it also has the results of dry runs.
	observed engine.Observed
	// unsettled are the nodes with children that must still be written or have failed, and all nodes that depend on them. Their
	// dependents wait, since the next plan may change them.
	unsettled map[v1alpha1.NodeID]bool
}
