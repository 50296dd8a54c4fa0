package compose

import (
	"context"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// checkLastSteps dry-runs the resources with beforeDeletion, so that a mistake shows while it can still be corrected. An edit is only
// rejected for a value: its user cannot restore a right that krop has lost.
func (p *preflight) checkLastSteps(ctx context.Context, plan *engine.Plan) []rejection.Finding {
	request := p.scope.request
	if !slices.ContainsFunc(request.Program.Nodes, isStep) {
		return nil
	}
	composition := v1alpha1.Composition{Resources: engine.Rows(plan, p.inventory.rows), Counter: p.inventory.counter}
	findings := newLastSteps(p.scope.composer, request, p.scope.mode, composition).check(ctx, p.work, plan)
	if p.scope.mode.isUpdate && !p.scope.movesRevision() {
		return slices.DeleteFunc(findings, func(f rejection.Finding) bool { return !isLasting(request, f) })
	}
	return findings
}
