package compose

import (
	"slices"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// A container is a child that takes others along when it is deleted, as a namespace does.

// contents are the children that would be deleted together with the row's child.
func contents(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	outer := row.Key()
	if !deletion.IsContainer(outer) {
		return nil
	}
	return slices.DeleteFunc(named(inventory), func(inner v1alpha1.ComposedResource) bool { return !deletion.Contains(outer, inner.Key()) })
}

// keepContainers keeps the containers of children that are released, now or before. A released child has no row any more, so that of
// its container remembers it.
func keepContainers(rows, leaving []v1alpha1.ComposedResource) {
	isKept := func(inner v1alpha1.ComposedResource) bool { return inner.DeletionPolicy.Keeps() }
	for i := range rows {
		row := &rows[i]
		if row.HoldsReleased = row.HoldsReleased || slices.ContainsFunc(contents(*row, leaving), isKept); row.HoldsReleased && !isKept(*row) {
			row.DeletionPolicy = v1alpha1.DeletionOrphan
		}
	}
}

// keepPlannedContainers does the same in a plan, so that marks and owners follow.
func (w *work) keepPlannedContainers(plan *engine.Plan) {
	for _, row := range w.rows {
		if !row.HoldsReleased {
			continue
		}
		if node := plan.Node(v1alpha1.NodeID(row.ID)); node != nil && !node.DeletionPolicy.Keeps() {
			node.DeletionPolicy = v1alpha1.DeletionOrphan
		}
	}
}
