package compose

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Whether a child's data may be deleted depends on who has made the plan drop it. That is only known at the moment of the change,
// and the child may be pruned much later. So its row stores the cause, until the plan wants the child again.

// attributeToRevision notes the cause in the rows that the plan doesn't want, if the instance is just getting another revision.
func (p *planner) attributeToRevision(plan *engine.Plan) {
	program := p.scope.request.Program
	if !p.scope.movesRevision() {
		return
	}
	for i, row := range p.inventory.rows {
		if row.Name == "" {
			continue
		}
		revision := fate.Revision{
			After:          plan.DemandFor(row),
			Allowed:        program.AllowDataLoss[row.ID] > max(p.scope.revision, 1),
			Preview:        p.scope.mode.previewsEdit,
			MayReplaceData: mayReplaceData(plan, row),
		}
		if row.Nested || revision.MayReplaceData {
			revision.HashAfter = plannedHash(plan, row)
		}
		fate.AfterRevision(&p.inventory.rows[i], revision)
	}
}

// movesRevision says whether the instance gets another revision. One that names none has the first.
func (s *scope) movesRevision() bool {
	to := s.request.Program.Revision
	return to != s.revision && to != max(s.revision, 1)
}

// attributeToUpdate notes the cause in the rows that an update drops or changes. It also plans the instance as it was, with the same
// objects: what that plan does too is not the update's doing.
func (p *preflight) attributeToUpdate(ctx context.Context, plan *engine.Plan) {
	if !p.scope.mode.isUpdate {
		return
	}
	if !slices.ContainsFunc(p.inventory.rows, func(row v1alpha1.ComposedResource) bool { return row.Name != "" && mayLoseData(plan, row) }) {
		return
	}
	earlier := p.work.planBefore(ctx)
	if earlier == nil { // then data stays, as if nobody had asked
		return
	}
	for i, row := range p.inventory.rows {
		if row.Name == "" || !mayLoseData(plan, row) {
			continue
		}
		state := p.inventory.child(row.Key())
		update := fate.Update{
			By: p.scope.request.causeOfUpdate(), Before: earlier.DemandFor(row), After: plan.DemandFor(row),
			Destructive: row.Nested || state.replaces, HashBefore: plannedHash(earlier, row), HashAfter: plannedHash(plan, row),
		}
		if state.live != nil {
			update.HashLive = hashOf(state.live)
		}
		fate.AfterUpdate(&p.inventory.rows[i], update)
	}
	p.planner.attributeToDependencies(plan)
}

// mayLoseData says whether following the plan may delete the row's child, or something that belongs to it.
func mayLoseData(plan *engine.Plan, row v1alpha1.ComposedResource) bool {
	return row.Nested || mayReplaceData(plan, row) || plan.DemandFor(row) != fate.Wanted
}

// attributeToDependencies finds the children that only leave with something that they read. That may show after the update is stored.
func (p *planner) attributeToDependencies(plan *engine.Plan) {
	for i, row := range p.inventory.rows {
		if row.Cause != "" && plan.IsExcludedWithDependency(v1alpha1.NodeID(row.ID)) {
			fate.AsSideEffect(&p.inventory.rows[i])
		}
	}
}

// sideEffects warns of the children that an update makes orphans of.
func (p *preflight) sideEffects(rows []v1alpha1.ComposedResource) (warnings []string) {
	kept := map[v1alpha1.Cause][]string{}
	for _, row := range rows {
		if row.State == v1alpha1.StateOrphaned && !fate.IsLeaving(*p.inventory.row(row.Key())) {
			kept[row.Cause] = append(kept[row.Cause], engine.Describe(row))
		}
	}
	warn := func(cause v1alpha1.Cause, text string) {
		if children := kept[cause]; len(children) > 0 {
			warnings = append(warnings, text+": "+engine.Truncated(strings.Join(children, ", ")))
		}
	}
	warn(v1alpha1.CauseDependencyExcluded, "the change switches off a resource that children with data read. They are kept as orphans, and are not updated until you undo it")
	warn(v1alpha1.CauseReferenceChanged, "children with data leave the instance, and krop can't tell that this change asks for it. They are kept as orphans")
	return warnings
}

// causeOfUpdate is that of the parent, if this updates a nested instance without anybody having asked for it.
func (r Request) causeOfUpdate() v1alpha1.Cause {
	passed := v1alpha1.Cause(r.Instance.GetAnnotations()[v1alpha1.AnnotationCause])
	if r.Before != nil && hashOf(r.Before) != hashOf(r.Instance) && (passed == v1alpha1.CauseRevisionChanged || passed == v1alpha1.CauseReferenceChanged) {
		return passed
	}
	return v1alpha1.CauseInstanceChanged
}

// withCause is the update of a nested instance with the annotation that says why it is made.
func (s *scope) withCause(a attempt) *unstructured.Unstructured {
	cause := v1alpha1.CauseReferenceChanged
	hasOtherRevision := s.mode.isUpdate && engine.RevisionOf(s.request.Before) != s.request.Program.Revision
	if s.movesRevision() || hasOtherRevision || s.request.causeOfUpdate() == v1alpha1.CauseRevisionChanged {
		cause = v1alpha1.CauseRevisionChanged
	}
	update := a.child.Object.DeepCopy()
	v1alpha1.Annotate(update, v1alpha1.AnnotationCause, string(fate.CauseOfWrite(a.row, a.hash(), cause)))
	return update
}

func hashOf(object *unstructured.Unstructured) string {
	return composing.DesiredHash(object)
}

// plannedHash is empty if the plan doesn't have the row's child.
func plannedHash(plan *engine.Plan, row v1alpha1.ComposedResource) string {
	if node, key := plan.Node(v1alpha1.NodeID(row.ID)), row.Key(); node != nil {
		for _, child := range node.Children {
			if child.Key == key {
				return hashOf(child.Object)
			}
		}
	}
	return ""
}

// planBefore plans the stored instance with the objects that the work has read. It dry-runs what krop would write anyway, since other
// children may depend on that. It returns nil if the stored inventory can't be read.
func (w *work) planBefore(ctx context.Context) *engine.Plan {
	_, plan := w.trial(ctx, w.scope.request.stored(), true)
	return plan
}

// dropped is the row of a child that the plan no longer has, with its cause.
func dropped(plan *engine.Plan, row v1alpha1.ComposedResource) v1alpha1.ComposedResource {
	fate.Drop(&row, plan.Node(v1alpha1.NodeID(row.ID)) != nil)
	return row
}

// decided is the row of a child that the plan has dropped, in the state that the rule gives it.
func decided(row v1alpha1.ComposedResource, facts deletion.Facts) v1alpha1.ComposedResource {
	switch {
	case !deletion.Decide(facts).Removes():
		row.State, row.WaitingFor = v1alpha1.StateOrphaned, ""
		composing.Explanation{Message: "is no longer part of the instance, and is kept since nobody has asked to delete its data"}.PutInto(&row)
	case row.State != v1alpha1.StateDeleting:
		row.State, row.WaitingFor = v1alpha1.StateDeleting, ""
		composing.Explanation{Reason: v1alpha1.ReasonDeleting}.PutInto(&row)
	}
	return row
}

// CopyCauses gives the inventory of a paused instance, which otherwise stays as it is, the causes and the counter that Preflight has found.
func CopyCauses(paused, checked *unstructured.Unstructured) error {
	to, err := engine.CompositionOf(paused)
	if err != nil || len(to.Resources) == 0 {
		return err
	}
	from, err := engine.CompositionOf(checked)
	if err != nil {
		return err
	}
	to.Counter, to.Hold = from.Counter, from.Hold
	copyCauses(to.Resources, from.Resources)
	return engine.SetComposition(paused, to)
}

func copyCauses(to, from []v1alpha1.ComposedResource) {
	found := byChild(from)
	for i, row := range to {
		fate.Postpone(&to[i], found[childOf(row)])
	}
}
