package compose

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// needed finds deletion.Facts.Needed for the children of a remover. With the zero value, none is needed, as for a child that is replaced.
type needed struct {
	needs deletion.Needs
	// byOrphans are the children whose data was known to stay as an orphan before anything was removed.
	byOrphans sets.Set[v1alpha1.ObjectKey]
	// byClaims are those that the claims of a deleted StatefulSet need. noteLeftClaims finds them when it is their turn.
	byClaims sets.Set[v1alpha1.ObjectKey]
}

// findNeeded looks at the data that needs some children of a remover. others are the facts about data that the remover does not know.
func findNeeded(ctx context.Context, r remover, children []v1alpha1.ComposedResource, others deletion.Facts) needed {
	found := needed{needs: deletion.NeedsOf(r.request.Program), byOrphans: sets.New[v1alpha1.ObjectKey](), byClaims: sets.New[v1alpha1.ObjectKey]()}
	isOrphan := map[v1alpha1.ObjectKey]bool{}
	for _, child := range children {
		if found.needs.AnyMayRead(r.request.Unlisted, child) {
			found.byOrphans.Insert(child.Key())
		}
		for _, data := range found.needs.Readers(child, r.inventory) {
			if _, isKnown := isOrphan[data.Key()]; !isKnown {
				isOrphan[data.Key()] = staysAsOrphan(ctx, r, data, others)
			}
			if isOrphan[data.Key()] {
				found.byOrphans.Insert(child.Key())
			}
		}
	}
	return found
}

// staysAsOrphan says whether the rule makes an orphan of data, and that data may exist. An orphan that cannot be read is no
// failure of its instance.
func staysAsOrphan(ctx context.Context, r remover, data v1alpha1.ComposedResource, others deletion.Facts) bool {
	facts := r.facts(data, nil)
	if facts.Cause == "" {
		facts = others.With(fate.InRow(data))
	}
	if deletion.Decide(facts).Verdict != deletion.Orphan {
		return false
	}
	found, err := r.find(ctx, data)
	if err != nil {
		return true
	}
	return found.live != nil && !deletion.IsReleased(found.live)
}

// noteLeftClaims is called before some children are removed. The StatefulSets that read them have gone by then, and their claims are recorded.
func noteLeftClaims(ctx context.Context, r remover, children []v1alpha1.ComposedResource) error {
	for _, child := range children {
		if !r.needed.needs.Follows(child) {
			continue
		}
		statefulSets, err := r.composer.Neighbours.SetsWithLeftClaims(ctx, r.request.childAt(child.Key()))
		if err != nil {
			return fmt.Errorf("looking for volume claims that need a Secret: %w", err)
		}
		if r.needed.needs.AnyMayRead(statefulSets, child) {
			r.needed.byClaims.Insert(child.Key())
		}
	}
	return nil
}

// has says whether a child is needed. spared are the children that have left the inventory as orphans since findNeeded.
func (n needed) has(child v1alpha1.ComposedResource, spared []v1alpha1.ComposedResource) bool {
	return n.byOrphans.Has(child.Key()) || n.byClaims.Has(child.Key()) || len(n.needs.Readers(child, spared)) > 0
}

// withSpared adds the spared data to the rows that are left, as long as it needs a child that is yet to go. Otherwise the next pass would
// not know of that data, and would delete the child.
func (n needed) withSpared(left, going, spared []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	for _, child := range going {
		for _, data := range n.needs.Readers(child, spared) {
			if !slices.ContainsFunc(left, func(row v1alpha1.ComposedResource) bool { return row.Key() == data.Key() }) {
				left = append(left, data)
			}
		}
	}
	return left
}

// noteNeeded completes the facts of removerOf for children that leave an instance which stays. The containers of needed ones stay too.
func noteNeeded(ctx context.Context, r *remover, children []v1alpha1.ComposedResource, shared deletion.Facts) error {
	r.needed = findNeeded(ctx, *r, children, shared)
	if len(r.needed.byOrphans) == 0 {
		return nil
	}
	for key := range r.needed.byOrphans {
		facts := r.known[key]
		facts.Needed = true
		r.known[key] = facts
	}
	return r.composer.noteContents(ctx, r.request, r.inventory, r.known)
}
