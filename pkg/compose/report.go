package compose

import (
	"errors"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/diagnosis"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// report describes a plan and the inventory: as rows, as findings and as a status. It stores nothing.
type report struct {
	scope     *scope
	inventory *inventory
	reader    *reader
}

func (r *report) changesStatus(plan *engine.Plan) bool {
	next := r.scope.request.Instance.DeepCopy()
	return setStatus(next, r.status(plan, r.describeRows(plan))) != nil || !equality.Semantic.DeepEqual(next.Object["status"], r.scope.request.Instance.Object["status"])
}

// describeReferences adds to the plan's references why they could not be read.
func (r *report) describeReferences(plan *engine.Plan) []v1alpha1.ComposedReference {
	references := plan.ComposedReferences()
	for _, f := range r.reader.unreadableReferences(plan) {
		i := slices.IndexFunc(references, func(r v1alpha1.ComposedReference) bool {
			return r.ID == string(f.Node.ID) && r.Reason == v1alpha1.ReasonReadFailed
		})
		if i < 0 {
			continue
		}
		p := rejection.Classify(r.scope.request.subject(), f)
		if references[i].Details = p.Details; p.Reason != v1alpha1.ReasonChildRejected {
			references[i].Reason = p.Reason
		}
	}
	return references
}

// describeAwaited makes a failed row Pending if it waits for another object.
func (r *report) describeAwaited(plan *engine.Plan, row *v1alpha1.ComposedResource) {
	if row.State != v1alpha1.StateFailed {
		return
	}
	f := rejection.Finding{Node: plan.Node(v1alpha1.NodeID(row.ID)), Key: row.Key()}
	if state := r.inventory.children[f.Key]; state != nil && state.err != nil {
		f.Err = state.err
	} else if f.Node != nil && f.Node.Err != nil {
		f.Err = f.Node.Err
	}
	if r.scope.awaitsOthers(plan, f) {
		row.State, row.Message = v1alpha1.StatePending, engine.Truncated(engine.Describe(*row)+engine.WaitsForOther+row.Message)
	}
}

func (r *report) diagnoser(plan *engine.Plan) diagnosis.Diagnoser {
	return diagnosis.Diagnoser{
		From: r.scope.request.subject().From(), Installed: r.reader.installed,
		Plan: plan, Observed: r.inventory.observed, Stored: r.inventory.stored, Causes: r.scope.request.Causes, Secrets: r.reader.secretsIfComplete(),
		IsChanged: func(row v1alpha1.ComposedResource) bool {
			return r.inventory.isToBeWritten(row) || r.scope.movesRevision()
		},
	}
}

// isStalled says whether something has failed that trying again doesn't repair, and that the instance doesn't wait for.
func (r *report) isStalled(plan *engine.Plan, rows []v1alpha1.ComposedResource) bool {
	if slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.State == v1alpha1.StateUnhealthy }) {
		return true
	}
	failures := r.failedForGood(plan)
	if plan.PipelineError != nil {
		failures = append(failures, rejection.Finding{Err: plan.PipelineError})
	}
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.Err != nil && !r.inventory.isBlocked(node) {
			failures = append(failures, rejection.Finding{Node: node, Err: node.Err})
		}
	}
	if len(r.inventory.unsettled) == 0 { // or else what they read may change
		for _, failure := range rejection.ExpressionErrors(plan.StatusError) {
			failures = append(failures, rejection.Finding{Err: failure})
		}
	}
	return slices.ContainsFunc(failures, func(f rejection.Finding) bool { return isLasting(r.scope.request, f) && !r.scope.awaitsOthers(plan, f) })
}

// isLasting is false for outages, and for what often follows a moment later: rights, quotas, namespaces and kinds.
func isLasting(request Request, f rejection.Finding) bool {
	if exists := (*rejection.ExistsError)(nil); errors.As(f.Err, &exists) {
		return !isTerminating(exists.Object)
	}
	code := rejection.Classify(request.subject(), f).Code
	return code == http.StatusUnprocessableEntity || code == http.StatusBadRequest
}
