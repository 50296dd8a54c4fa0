package compose

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// heldBackWarnings name the children that a change of the spec does not reach. Only a wait from before the write counts: any release
// with a migration holds its Deployment back for a moment.
func (p *preflight) heldBackWarnings(plan *engine.Plan, rows []v1alpha1.ComposedResource) (warnings []string) {
	request := p.scope.request
	if !p.scope.mode.isUpdate || equality.Semantic.DeepEqual(request.Before.Object["spec"], request.Instance.Object["spec"]) {
		return nil
	}
	stored, scalable, warned := byChild(p.inventory.stored), scalableIn(p.inventory, plan), map[string]bool{}
	for _, row := range rows {
		node, before := plan.Node(v1alpha1.NodeID(row.ID)), stored[childOf(row)]
		isHeldBack := node != nil && node.Outcome == engine.Pending && row.UID != "" && plan.DemandFor(row) != fate.Dropped
		if !isHeldBack || warned[row.ID] || row.WaitingFor == "" || before.WaitingFor != row.WaitingFor {
			continue
		}
		warned[row.ID] = true
		warning := fmt.Sprintf("%s is not updated while %s", engine.Describe(row), plan.Explain(node.Waiting))
		if _, isScalable := scalable[row.Key()]; isScalable {
			warning += ". Only its replicas follow the spec"
		}
		warnings = append(warnings, engine.Truncated(warning))
	}
	return warnings[:min(len(warnings), maxHeldBackWarnings)]
}

// maxHeldBackWarnings keeps the answer short. The status has all rows.
const maxHeldBackWarnings = 3
