package gc

import (
	"context"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// siblings looks at the other orphans of an orphan's instance, for data that needs it, and for the children that it needs.
type siblings struct {
	sweep  sweep
	orphan orphanedChild
	needs  deletion.Needs
}

func siblingsOf(s sweep, o orphanedChild) siblings {
	found := siblings{sweep: s, orphan: o}
	if s.kind != nil {
		program, _ := s.kind.current()
		found.needs = deletion.NeedsOf(program)
	}
	return found
}

// complete adds to the orphan's facts whether it stays because something else of its instance does.
func (s siblings) complete(ctx context.Context, facts deletion.Facts) (deletion.Facts, error) {
	child := s.rowOf(s.orphan)
	family, err := s.family(ctx, child)
	facts = family.Complete(child, facts)
	if facts.Needed { // it is listed as an orphan, or was left by a move, for that reason and not for data of its own
		facts = facts.With(fate.Class{Data: fate.InRow(child).Data, Policy: facts.Policy})
	}
	return facts, err
}

// family has only the members for which a child may stay. The sweep removes one child at a time, so all others count as staying.
func (s siblings) family(ctx context.Context, child v1alpha1.ComposedResource) (deletion.Family, error) {
	family := deletion.Family{Needs: s.needs}
	if fate.IsContainer(child.Key().GroupResource) && s.orphan.parent != nil && !s.orphan.elsewhere {
		for _, row := range inventory(s.orphan.parent) {
			family.Members = append(family.Members, deletion.Member{Row: row, Gone: row.Name == ""})
		}
	}
	if !s.needs.Follows(child) {
		return family, nil
	}
	others, err := s.onSamePlane(ctx, func(c candidate) bool { return deletion.MayNeed(c.key().GroupResource) })
	if err != nil {
		return family, err
	}
	for _, other := range others {
		member := deletion.Staying(s.rowOf(other))
		member.Unlisted = true
		family.Members = append(family.Members, member)
	}
	family.Others, err = s.sweep.neighbours.SetsWithLeftClaims(ctx, s.orphan.child())
	return family, err
}

// passOn is called before the orphan is deleted or released. If somebody has asked for that, the children that it needs get the same
// request, and the policy with which it is released. They still stay until the last data that needs them has gone.
func (s siblings) passOn(ctx context.Context, facts deletion.Facts) error {
	return s.passOnFrom(ctx, facts, []v1alpha1.ComposedResource{s.rowOf(s.orphan)})
}

// passOnFrom takes the rows that stand for the orphan. For a volume claim, these are the StatefulSets that may have made it.
func (s siblings) passOnFrom(ctx context.Context, facts deletion.Facts, rows []v1alpha1.ComposedResource) error {
	isRequested := facts.Cause == v1alpha1.CauseOrphanDeleted
	if !isRequested || !deletion.Decide(facts).Removes() || !deletion.MayNeed(s.orphan.key().GroupResource) {
		return nil
	}
	others, err := s.onSamePlane(ctx, func(c candidate) bool { return deletion.MayBeNeeded(c.key().GroupResource) })
	if err != nil {
		return err
	}
	for _, other := range others {
		child := s.rowOf(other)
		reader := slices.IndexFunc(rows, func(data v1alpha1.ComposedResource) bool { return s.needs.MayRead(data, child) })
		if reader < 0 {
			continue
		}
		if facts.Policy.Keeps() {
			if err := markPolicy(ctx, other, s.needs.PolicyBeside(child, facts.Policy)); err != nil {
				return fmt.Errorf("keeping a Secret beside released data: %w", err)
			}
		}
		// Nobody could make a generated value again. So it only goes if it is known to be that of this data, and of none elsewhere.
		isOnlyForData := s.needs.SurelyReads(rows[reader], child) && !s.hasDataElsewhere()
		if child.HoldsData != v1alpha1.DataNone && !isOnlyForData {
			continue
		}
		if err := s.sweep.Orphans.Request(ctx, other.id()); err != nil {
			return fmt.Errorf("deleting the Orphan of a Secret with that of its data: %w", err)
		}
	}
	return nil
}

func markPolicy(ctx context.Context, o orphanedChild, policy v1alpha1.DeletionPolicy) error {
	if fate.Marked(o.live).Policy.Keeps() {
		return nil
	}
	marked := o.live.DeepCopy()
	v1alpha1.Annotate(marked, v1alpha1.AnnotationDeletionPolicy, string(policy))
	_, err := o.at.Update(ctx, o.found.GVR, marked, plane.WriteOptions{FieldManager: engine.FieldManager(o.instance)})
	return err
}

// onSamePlane reads those that match, and still are children of the instance.
func (s siblings) onSamePlane(ctx context.Context, matches func(candidate) bool) (found []orphanedChild, _ error) {
	for _, record := range s.sweep.Orphans.ChildrenOf(s.orphan.instance) {
		other := orphanedChild{candidate: candidateOfRecord(record), parent: s.orphan.parent}
		if !s.isOnSamePlane(other.candidate) || !matches(other.candidate) {
			continue
		}
		other.row = rowOf(other.parent, other.candidate)
		if other.row != nil && other.row.UID != other.uid { // a move has left it
			other.row = nil
		}
		exists, err := s.sweep.read(ctx, &other)
		if err != nil {
			return nil, fmt.Errorf("reading another orphan of the instance: %w", err)
		}
		if exists {
			found = append(found, other)
		}
	}
	return found, nil
}

func (s siblings) isOnSamePlane(other candidate) bool {
	return other.target == s.orphan.target && other.host == s.orphan.host
}

func (s siblings) hasDataElsewhere() bool {
	return slices.ContainsFunc(s.sweep.Orphans.ChildrenOf(s.orphan.instance), func(record v1alpha1.OrphanSpec) bool {
		other := candidateOfRecord(record)
		mayHoldData := record.Kept == v1alpha1.KeptData || record.Kept == v1alpha1.KeptProtected
		return mayHoldData && !s.isOnSamePlane(other) && deletion.MayNeed(other.key().GroupResource)
	})
}

// rowOf describes an orphan by its marks.
func (s siblings) rowOf(o orphanedChild) v1alpha1.ComposedResource {
	row := v1alpha1.ComposedResource{
		ID: o.live.GetLabels()[v1alpha1.LabelNode], State: v1alpha1.StateOrphaned,
		Target: o.target, APIVersion: o.object.GVR.GroupVersion().String(), Resource: o.object.GVR.Resource, Namespace: o.object.Namespace, Name: o.object.Name,
	}
	fate.Class{Data: s.sweep.classOf(o).Data}.PutInto(&row)
	if o.row != nil {
		fate.AddData(&row, *o.row)
	}
	return row
}

// checkNeededBy asks the sweep for a look at the children that an orphan may need, since its record has changed. They have no event.
func checkNeededBy(l *InstanceController, changed candidate) {
	if changed.target == "" || !deletion.MayNeed(changed.key().GroupResource) {
		return
	}
	for _, record := range l.config.Orphans.ChildrenOf(changed.instance) {
		if other := candidateOfRecord(record); deletion.MayBeNeeded(other.key().GroupResource) {
			l.addCandidate(other)
		}
	}
}

// sweepStages is the number of values of sweepStage.
const sweepStages = 3

// sweepStage puts children after the data that may need them, and containers after what is in them.
func sweepStage(c candidate) int {
	switch {
	case fate.IsContainer(c.key().GroupResource):
		return 2
	case deletion.MayBeNeeded(c.key().GroupResource):
		return 1
	default:
		return 0
	}
}
