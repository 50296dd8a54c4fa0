package deletion

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Ending is what holds for all children of an instance that is being deleted. It is the only place that turns a hold, a safeguard,
// or the phase of the last steps, into facts.
type Ending struct {
	// Outdated says that the instance is held after a restore, or is from an earlier namespace.
	Outdated bool
	// KeepsData is the result of fate.KeepsData.
	KeepsData bool
	// steps is nil without last steps.
	steps *v1alpha1.BeforeDeletionStatus
}

// EndingOf ignores the hold that a failed step stores for replicas of earlier releases. That hides no hold after a restore: the steps
// of a held instance are skipped, and so never fail.
func EndingOf(instance metav1.Object, stored v1alpha1.Composition, isOfEarlierNamespace bool) Ending {
	e := Ending{KeepsData: fate.KeepsData(instance), steps: stored.BeforeDeletion}
	isHeld := stored.Hold != "" && !e.hasFailed()
	e.Outdated = isHeld || isOfEarlierNamespace
	return e
}

func (e Ending) hasFailed() bool {
	return e.steps != nil && e.steps.Phase == v1alpha1.BeforeDeletionFailed
}

// SkipsSteps says that last steps do not begin, since data stays. It may be newer than what they would read, or a step may be a cleanup.
func (e Ending) SkipsSteps(rows []v1alpha1.ComposedResource) bool {
	holdsData := func(row v1alpha1.ComposedResource) bool { return row.HoldsData != v1alpha1.DataNone }
	isPending := e.steps != nil && e.steps.Phase == v1alpha1.BeforeDeletionPending
	staysUnread := e.KeepsData && isPending && slices.ContainsFunc(rows, holdsData)
	return e.Outdated || staysUnread
}

// IsSaving says whether the child would stay if a step failed that has not ended yet.
func (e Ending) IsSaving(row v1alpha1.ComposedResource) bool {
	facts := e.OfRow(row)
	facts.Unsaved = true
	return e.steps.IsOpen() && Decide(facts).Verdict == Orphan
}

// WhyUnsaved is empty if the instance has no last steps, or if they could save the child.
func (e Ending) WhyUnsaved(row v1alpha1.ComposedResource) string {
	if e.hasFailed() {
		return cmp.Or(e.steps.Message, "a last step has failed")
	}
	if e.steps == nil || !fate.IsLeaving(row) {
		return ""
	}
	if Decide(Facts{Cause: row.Cause}.With(fate.InRow(row))).Kept == v1alpha1.KeptData {
		return "it was an orphan already, which no last step reads"
	}
	return ""
}

// OfRow returns the facts about a listed child.
func (e Ending) OfRow(row v1alpha1.ComposedResource) Facts {
	facts := Facts{Cause: v1alpha1.CauseInstanceDeleted, Outdated: e.Outdated, KeepsData: e.KeepsData, Unsaved: e.WhyUnsaved(row) != ""}
	return facts.With(fate.InRow(row))
}

// OfUnlisted returns the facts about a child that only the sweep knows, and that no step has therefore read. policy is the instance's
// for data. Protection ends only if a user has deleted the instance.
func (e Ending) OfUnlisted(child v1alpha1.OrphanSpec, policy v1alpha1.DeletionPolicy, isByUser bool) Facts {
	facts := Facts{
		Cause: CauseUnlisted, Outdated: e.Outdated, KeepsData: e.KeepsData, Unsaved: e.steps != nil,
		SharesData: child.Kept == v1alpha1.KeptShared,
		Protected:  child.Kept == v1alpha1.KeptProtected && !isByUser,
	}
	return facts.With(fate.OfSwept(child.Kept, policy))
}
