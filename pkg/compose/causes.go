package compose

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Whether a child's data may be deleted depends on who has made the plan drop it. That is only known at the moment of the change,
// and the child may be pruned much later. So its row stores the cause, until the plan wants the child again.

// attributeToRevision notes the cause in the rows that the plan doesn't want, if the instance is just getting another revision.
func (w *work) attributeToRevision(plan *engine.Plan) {
	program := w.request.Program
	if !w.movesRevision() {
		return
	}
	isPreview := w.mode.previewsEdit // the edit is only stored if it may delete the data
	demand := plan.Demands()
	for i := range w.rows {
		row := &w.rows[i]
		isAnnotated := program.AllowDataLoss[row.ID] > max(w.revision, 1)
		switch isAllowed := isPreview || isAnnotated; {
		case row.Name == "", isLeaving(*row):
		case demand(*row) == engine.Wanted:
			if isAllowed && row.Nested || isAnnotated && mayReplaceData(plan, *row) {
				row.RequestedHash = plannedHash(plan, *row)
			}
		case isAllowed:
			row.Cause = v1alpha1.CauseDataLossAllowed
		default:
			row.Cause = v1alpha1.CauseRevisionChanged
		}
	}
}

// movesRevision says whether the instance gets another revision. One that names none has the first.
func (w *work) movesRevision() bool {
	to := w.request.Program.Revision
	return to != w.revision && to != max(w.revision, 1)
}

// attributeToUpdate notes the cause in the rows that an update drops or changes. It also plans the instance as it was, with the same
// objects: what that plan does too is not the update's doing.
func (w *work) attributeToUpdate(ctx context.Context, plan *engine.Plan) {
	if !w.mode.isUpdate {
		return
	}
	after, cause := plan.Demands(), w.request.causeOfUpdate()
	if !slices.ContainsFunc(w.rows, func(row v1alpha1.ComposedResource) bool {
		return row.Name != "" && (row.Nested || mayReplaceData(plan, row) || after(row) != engine.Wanted)
	}) {
		return
	}
	earlier := w.planBefore(ctx)
	if earlier == nil || isUnavailable(earlier) { // then data stays, as if nobody had asked
		return
	}
	before := earlier.Demands()
	for i := range w.rows {
		row := &w.rows[i]
		switch live := w.child(row.Key()).live; {
		case row.Name == "", row.State == v1alpha1.StateOrphaned:
		case after(*row) < before(*row):
			row.Cause = cause
		case (row.Nested || mayReplaceData(plan, *row) && w.child(row.Key()).replaces) && live != nil && cause == v1alpha1.CauseInstanceChanged &&
			plannedHash(earlier, *row) == cmp.Or(row.RequestedHash, hashOf(live)):
			row.RequestedHash = plannedHash(plan, *row)
		}
	}
	w.attributeToDependencies(plan)
}

// attributeToDependencies takes the user's request off the children that only leave with something that they read. That may show after the
// update is stored.
func (w *work) attributeToDependencies(plan *engine.Plan) {
	for i := range w.rows {
		if row := &w.rows[i]; row.Cause == v1alpha1.CauseInstanceChanged && !isLeaving(*row) && plan.IsExcludedWithDependency(v1alpha1.NodeID(row.ID)) {
			row.Cause = v1alpha1.CauseDependencyExcluded
		}
	}
}

// sideEffects is one warning about the children that an update makes orphans of, if there are any.
func (w *work) sideEffects(rows []v1alpha1.ComposedResource) []string {
	var kept []string
	for _, row := range rows {
		if row.State == v1alpha1.StateOrphaned && row.Cause == v1alpha1.CauseDependencyExcluded && !isLeaving(*w.row(row.Key())) {
			kept = append(kept, engine.Describe(row))
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return []string{"the change switches off a resource that children with data read. They are kept as orphans, and are not updated until you undo it: " +
		engine.Truncated(strings.Join(kept, ", "))}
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
func (w *work) withCause(a attempt) *unstructured.Unstructured {
	cause := v1alpha1.CauseReferenceChanged
	switch {
	case a.row.RequestedHash == a.hash():
		cause = v1alpha1.CauseInstanceChanged
	case w.movesRevision(), w.request.causeOfUpdate() == v1alpha1.CauseRevisionChanged,
		w.mode.isUpdate && engine.RevisionOf(w.request.Before) != w.request.Program.Revision:
		cause = v1alpha1.CauseRevisionChanged
	}
	update := a.child.Object.DeepCopy()
	v1alpha1.Annotate(update, v1alpha1.AnnotationCause, string(cause))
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
	_, plan := w.trial(ctx, w.request.stored(), true)
	return plan
}

// causeOf says why the plan no longer has the row's child.
func causeOf(plan *engine.Plan, row v1alpha1.ComposedResource) v1alpha1.Cause {
	if plan.Node(v1alpha1.NodeID(row.ID)) == nil {
		return cmp.Or(row.Cause, v1alpha1.CauseRevisionChanged)
	}
	return cmp.Or(row.Cause, v1alpha1.CauseReferenceChanged)
}

// isLeaving says whether an earlier plan has dropped the row's child.
func isLeaving(row v1alpha1.ComposedResource) bool {
	return row.State == v1alpha1.StateDeleting || row.State == v1alpha1.StateOrphaned
}

// decided is the row of a child that the plan has dropped, in the state that the rule gives it.
func decided(row v1alpha1.ComposedResource, facts deletion.Facts) v1alpha1.ComposedResource {
	row.Cause = facts.Cause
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
		to[i].RequestedHash = found[childOf(row)].RequestedHash
		if cause := found[childOf(row)].Cause; cause == "" || cause == v1alpha1.CauseInstanceChanged || cause == v1alpha1.CauseDependencyExcluded {
			to[i].Cause = cause
		}
	}
}
