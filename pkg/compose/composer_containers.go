package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// A container is a child that takes others along when it is deleted, as a namespace does.

// contents are the children that would be deleted together with the row's child.
func contents(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	outer := row.Key()
	if !fate.IsContainer(outer.GroupResource) {
		return nil
	}
	return slices.DeleteFunc(named(inventory), func(inner v1alpha1.ComposedResource) bool { return !fate.Contains(outer, inner.Key()) })
}

// noteContents adds to the facts about containers whether something in them stays: another child, one that the inventory lacks, or a
// child of a nested instance. Children without facts stay.
func (c *Composer) noteContents(ctx context.Context, request Request, inventory []v1alpha1.ComposedResource, known map[v1alpha1.ObjectKey]deletion.Facts) error {
	staying := slices.DeleteFunc(named(inventory), func(row v1alpha1.ComposedResource) bool {
		return deletion.Decide(known[row.Key()]).Verdict == deletion.Delete
	})
	for key, facts := range known {
		if !fate.IsContainer(key.GroupResource) {
			continue
		}
		keys, err := c.stored().Descendants(ctx, request.instanceKey(), staying)
		if err != nil {
			return fmt.Errorf("reading nested instances: %w", err)
		}
		facts.NotEmpty = slices.ContainsFunc(append(keys, request.Unlisted...), func(inner v1alpha1.ObjectKey) bool { return fate.Contains(key, inner) })
		if !facts.NotEmpty && deletion.Decide(facts).Verdict == deletion.Delete {
			facts.NotEmpty, err = c.Neighbours.IsOccupied(ctx, request.childAt(key))
			if err != nil && !errors.Is(err, deletion.ErrBeingSaved) { // the removal waits for that
				return err
			}
		}
		known[key] = facts
	}
	return nil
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
