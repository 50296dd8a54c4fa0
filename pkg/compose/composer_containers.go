package compose

import (
	"context"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// A container is a child that takes others along when it is deleted, as a namespace does.

func isContainer(row v1alpha1.ComposedResource) bool {
	return fate.IsContainer(row.Key().GroupResource)
}

// contents are the children that would be deleted together with the row's child.
func contents(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	outer := row.Key()
	if !fate.IsContainer(outer.GroupResource) {
		return nil
	}
	return slices.DeleteFunc(named(inventory), func(inner v1alpha1.ComposedResource) bool { return !fate.Contains(outer, inner.Key()) })
}

// noteOccupied finds the containers and Secrets that the binding must not own, since kcp would delete them with it.
func (c *Composer) noteOccupied(ctx context.Context, request Request, rows []v1alpha1.ComposedResource) {
	for i := range rows {
		if row := &rows[i]; row.Target == v1alpha1.TargetConsumer && deletion.MayBeNeeded(row.Key().GroupResource) {
			row.Occupied = deletion.NeedsOf(request.Program).IsReadByReleased(*row, rows)
		}
		if row := &rows[i]; row.Target == v1alpha1.TargetConsumer && row.UID != "" && fate.IsContainer(row.Key().GroupResource) {
			if occupied, err := c.Neighbours.IsOccupied(ctx, request.childAt(row.Key())); err == nil { // otherwise it stays as it was
				row.Occupied = occupied
			}
		}
	}
}
