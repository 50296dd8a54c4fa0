package compose

import (
	"context"
	"fmt"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// checkRevision finds the data that keeps one instance from a provider's edit. The instance keeps its revision then, and the rollout goes
// on without it. This follows the other checks, which reject a replacement or another outside name that has no consent.
func (g *dataGuard) checkRevision(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding) {
	if !g.scope.followsRevision() {
		return nil
	}
	for _, row := range named(g.inventory.rows) {
		if err := g.checkRevisionOf(ctx, plan, row); err != nil {
			findings = append(findings, rejection.Finding{Node: nodeOf(row), Key: row.Key(), Err: err})
		}
	}
	return findings
}

func (g *dataGuard) checkRevisionOf(ctx context.Context, plan *engine.Plan, row v1alpha1.ComposedResource) error {
	request := g.scope.request
	repeats := plan.RepeatsRun(row) == engine.Repeats
	effect := g.effectOfRevision(plan, row)
	if effect == "" && !repeats {
		return nil
	}
	facts, err := g.scope.composer.stored().OfRow(ctx, request.instanceKey(), row, deletion.Facts{Protected: deletion.IsProtected(request.Instance)})
	// The check of edits asks for this consent. The run may have ended since, or the instance may be newer than the edit.
	lacksConsent := g.scope.movesRevision() && !g.scope.mode.previewsEdit && !g.scope.allowsDataLoss(row)
	takesData := !repeats && facts.Data != v1alpha1.DataNone
	leavesNoOrphan := takesData && effect != removes
	switch {
	case err != nil:
		return err
	case repeats && facts.Protected:
		return rejection.KeepsData("the revision would run it again, which may overwrite data, and the instance is protected: end the protection to accept that")
	case repeats && lacksConsent:
		return rejection.KeepsData("the revision would run it again, which may overwrite data: ask the provider for a revision that names the resource in " + v1alpha1.AnnotationAllowDataLoss)
	case takesData && facts.Protected:
		return rejection.KeepsData(fmt.Sprintf("it holds protected data, and the revision would %s: end the protection to accept that", effect))
	case leavesNoOrphan && fate.IsGuardedByParent(request.Instance):
		return rejection.KeepsData(fmt.Sprintf("it holds data that the policy of its parent keeps, and the revision would %s: end that policy to accept that", effect))
	default:
		return nil
	}
}

// removes is the effect of a revision that no longer has a child.
const removes = "remove it"

// effectOfRevision is empty if the instance goes on with the row's child, or if something else has dropped that.
func (g *dataGuard) effectOfRevision(plan *engine.Plan, row v1alpha1.ComposedResource) string {
	state := g.inventory.child(row.Key())
	isUsers := row.Cause == v1alpha1.CauseInstanceChanged && !g.scope.request.followsParentsRevision()
	if state.live == nil || fate.IsLeaving(row) || isUsers {
		return ""
	}
	rename := nameguard.RenameIn(g.scope.request.Program, plan, row.Key(), state.live)
	switch demand := plan.DemandFor(row); {
	case demand == fate.Dropped, demand == fate.Undecided && g.scope.allowsDataLoss(row):
		return removes
	case state.replaces:
		return "replace it"
	case rename != nil && (g.scope.allowsDataLoss(row) || fate.AllowsNames(row, rename.Hash)):
		return "change " + rename.String()
	default:
		return ""
	}
}
