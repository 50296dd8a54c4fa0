package compose

import (
	"context"
	"fmt"
	"sync"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// A child that only names its data gets other data with another name. Apply writes that only if its row has a request.

// checkRenames notes the new names that an update asks for, and warns of them.
func (p *preflight) checkRenames(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding, warnings []string) {
	earlier := sync.OnceValue(func() *engine.Plan { return p.work.planBefore(ctx) })
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, child := range node.Children {
			state := p.inventory.child(child.Key)
			rename := nameguard.RenameOf(node, child, state.live)
			if rename == nil {
				continue
			}
			if err := p.attributeRename(node, child, earlier); err != nil {
				findings = append(findings, rejection.Finding{Node: node, Key: child.Key, Err: err})
			} else if p.planner.unrequestedRename(node, child) == nil && !state.replaces {
				warnings = append(warnings, fmt.Sprintf("%s: this changes %s. %s: undo the change to return to it", pass.Describe(node, child.Key), rename, rename.Consequence()))
			}
		}
	}
	return findings, warnings
}

// attributeRename fails if the request causes the change, and may not. One that something else has caused rejects nothing.
func (p *preflight) attributeRename(node *engine.NodePlan, child engine.Child, earlier func() *engine.Plan) error {
	request, mode := p.scope.request, p.scope.mode
	rename, row := p.planner.unrequestedRename(node, child), p.inventory.row(child.Key)
	switch {
	case rename == nil, mode.previewsEdit: // the check of the edit asks for consent
		return nil
	case !mode.isWrite && p.scope.movesRevision() && row.Reason != v1alpha1.ReasonDataNameChanged:
		return nobodyAsked(rename)
	case !mode.isUpdate || earlier() == nil || plannedHash(earlier(), *row) == "":
		return nil
	}
	switch before := nameguard.RenameIn(request.Program, earlier(), child.Key, p.inventory.child(child.Key).live); {
	case before != nil && before.Hash == rename.Hash:
		return nil
	case !request.isAskedFor(), rename.Uninstalls && request.causeOfUpdate() != v1alpha1.CauseInstanceChanged:
		return nobodyAsked(rename)
	case fate.IsProtected(request.Instance) && !rename.Uninstalls: // that takes a consent instead
		return rejection.OtherData(fmt.Sprintf("this would change %s, and the instance is protected: keep the value, or end the protection first", rename))
	default:
		fate.RequestNames(row, rename.Hash)
		return nil
	}
}
