package compose

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// statusRounds is how often a create recomputes the composite's status before it checks any child. A status with a time never settles.
const statusRounds = maxChanges - 1

// showStatus lets the next call see the status that is about to be stored, and says whether that is news. Compositions pass values from
// one child to another through the status, and krop's own write of it causes no pass.
func (p *planner) showStatus(plan *engine.Plan) bool {
	if plan.Answer == nil || !plan.CallsFunctions() {
		return false
	}
	shown := p.calls.status
	if shown == nil {
		shown, _ = p.scope.request.Instance.Object["status"].(map[string]any)
	}
	for name, value := range plan.Status {
		if !equality.Semantic.DeepEqual(shown[name], value) {
			p.calls.status = plan.Status
			return true
		}
	}
	return false
}

// refreshStatus says whether the handed objects give a newer status than the record has. That may be months old if the instance was lost.
func (p *planner) refreshStatus(plan *engine.Plan) bool {
	if p.calls.statusRounds == 0 || !p.showStatus(plan) {
		p.calls.statusRounds = 0
		return false
	}
	p.calls.statusRounds--
	presetStatus(p.scope.request.Instance, plan.Status)
	return true
}

// presetStatus sets the author's fields of an instance that BecomeComposite has copied.
func presetStatus(instance *unstructured.Unstructured, fields map[string]any) {
	status, _ := instance.Object["status"].(map[string]any)
	for name, value := range runtime.DeepCopyJSON(fields) {
		if name != "conditions" {
			status[cmp.Or(composite.StatusNames[name], name)] = value
		}
	}
}

// recoversStatus says whether functions have to see the status that they derive from another writer's children. They pass values from
// child to child through it, and a new instance has none.
func (p *planner) recoversStatus(plan *engine.Plan) bool {
	if p.scope.request.Program.Pipeline == nil || p.calls.statusRetries >= maxChanges-1 || p.inventory.otherWriter() == "" || !p.showStatus(plan) {
		return false
	}
	p.calls.statusRetries++
	return true
}

// retriesWithStatus says whether a dry run is worth another plan: a child is about to be rejected, and the functions have not seen the status
// that they have returned. That may have the value. maxCalls is no bound here: a status that alternates needs no new call.
func (p *planner) retriesWithStatus(plan *engine.Plan) bool {
	if p.calls.statusRetries == maxChanges || len(p.report.lackingValues(plan)) == len(p.report.notValidYet(plan)) || !p.showStatus(plan) {
		return false
	}
	p.calls.statusRetries++
	return true
}
