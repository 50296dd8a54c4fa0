package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// This file gathers what deletion.Family needs to know, so that it can say which children stay because others do.

// gather finds the facts about some children of a living instance. shared are those that hold for all of them.
func (r *remover) gather(ctx context.Context, children []v1alpha1.ComposedResource, shared deletion.Facts) error {
	r.known = make(map[v1alpha1.ObjectKey]deletion.Facts, len(children))
	for _, row := range children {
		facts, err := r.composer.stored().OfRow(ctx, r.request.instanceKey(), row, shared)
		if err != nil {
			return fmt.Errorf("reading nested instance %s: %w", row.Name, err)
		}
		r.known[row.Key()] = facts
	}
	if err := r.meetFamily(ctx, children, shared); err != nil {
		return err
	}
	return r.noteOccupants(ctx, children)
}

// meetFamily is called before some children are removed. shared are the facts about data of which the remover knows no cause.
func (r *remover) meetFamily(ctx context.Context, children []v1alpha1.ComposedResource, shared deletion.Facts) error {
	children = slices.DeleteFunc(slices.Clone(children), func(row v1alpha1.ComposedResource) bool {
		return !isContainer(row) && !r.family.Needs.Follows(row)
	})
	if len(children) == 0 { // nothing stays for another child
		return nil
	}
	r.family.Others, r.byClaims = r.request.Unlisted, sets.New[v1alpha1.ObjectKey]()
	for _, row := range named(r.inventory) {
		member := deletion.Member{Row: row, Facts: r.factsAlone(row)}
		if others := shared.With(fate.InRow(row)); member.Facts.Cause == "" && !deletion.Decide(others).Removes() {
			member.Facts = others
		}
		r.family.Members = append(r.family.Members, member)
	}
	for i := range r.family.Members {
		if err := r.readMember(ctx, &r.family.Members[i], children); err != nil {
			return err
		}
	}
	return nil
}

// readMember adds what a row can't tell, if it matters for one of the children. An orphan that can't be read may exist.
func (r remover) readMember(ctx context.Context, member *deletion.Member, children []v1alpha1.ComposedResource) (err error) {
	if r.family.Keeps(*member, children) {
		found, err := r.find(ctx, member.Row)
		member.Gone = err == nil && found.live == nil
		if found.live != nil && deletion.IsReleased(found.live) { // it stays, but is no orphan
			member.Facts = deletion.Facts{}
		}
	}
	stays := deletion.Decide(member.Facts).Verdict != deletion.Delete
	if !member.Row.Nested || !stays || !slices.ContainsFunc(children, isContainer) {
		return nil
	}
	if member.Parts, err = r.composer.stored().Descendants(ctx, r.request.instanceKey(), []v1alpha1.ComposedResource{member.Row}); err != nil {
		return fmt.Errorf("reading nested instances: %w", err)
	}
	return nil
}

// noteOccupants finds the containers of a living instance in which another instance keeps something. They become orphans.
func (r remover) noteOccupants(ctx context.Context, children []v1alpha1.ComposedResource) (err error) {
	for _, row := range children {
		if !isContainer(row) || deletion.Decide(r.facts(row, nil)).Verdict != deletion.Delete {
			continue
		}
		facts := r.known[row.Key()]
		facts.NotEmpty, err = r.composer.Neighbours.IsOccupied(ctx, r.request.childAt(row.Key()))
		if err != nil && !errors.Is(err, deletion.ErrBeingSaved) { // the removal waits for that
			return err
		}
		r.known[row.Key()] = facts
	}
	return nil
}

// releaseFilled is for a teardown. What stays there leaves the inventory, so its containers have to remember it.
func (r remover) releaseFilled(rows []v1alpha1.ComposedResource) {
	for i, row := range rows {
		if isContainer(row) && r.facts(row, nil).NotEmpty {
			fate.KeepContainer(&rows[i])
		}
	}
}

// noteLeftClaims is called before some children are removed. The StatefulSets that read them have gone by then, and their claims are recorded.
func (r remover) noteLeftClaims(ctx context.Context, children []v1alpha1.ComposedResource) error {
	for _, child := range children {
		if !r.family.Needs.Follows(child) {
			continue
		}
		statefulSets, err := r.composer.Neighbours.SetsWithLeftClaims(ctx, r.request.childAt(child.Key()))
		if err != nil {
			return fmt.Errorf("looking for volume claims that need a Secret: %w", err)
		}
		if (deletion.Family{Needs: r.family.Needs, Others: statefulSets}).Complete(child, deletion.Facts{}).Needed {
			r.byClaims.Insert(child.Key())
		}
	}
	return nil
}

// withSpared adds the spared data to the rows that are left, as long as it needs a child that is yet to go. Otherwise the next pass would
// not know of that data, and would delete the child.
func (r remover) withSpared(left, going []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	for _, child := range going {
		for _, data := range r.family.Needs.Readers(child, r.spared) {
			if !slices.ContainsFunc(left, func(row v1alpha1.ComposedResource) bool { return row.Key() == data.Key() }) {
				left = append(left, data)
			}
		}
	}
	return left
}
