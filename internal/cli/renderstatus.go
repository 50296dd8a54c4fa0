package cli

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// summarize fills in status and conditions from the plan. It fails if one of the author's conditions does.
func (r *rendered) summarize(program *engine.Program) error {
	health := engine.Summarize(r.plan, engine.Rows(r.plan, nil), nil)
	r.status = map[string]any{}
	maps.Copy(r.status, r.plan.Status)
	authors, _, err := r.plan.Conditions(health.Conditions)
	health, r.conditions = health.WithAuthorsReady(authors)
	r.ownConditions = health.Conditions
	return errors.Join(err, readiness.SetState(r.status, health.Summary, readiness.DeclaresState(program.CRD)))
}

// outcome leaves out krop's own conditions: the state sums them up.
func (r rendered) outcome() outcome {
	out, conditions := outcome{Status: r.status}, r.conditions
	if answer := r.plan.Answer; answer != nil {
		conditions = slices.Concat(answer.Conditions, conditions)
		out = out.withResults(answer.Results)
	}
	for _, c := range conditions {
		line := strings.Join(slices.DeleteFunc([]string{c.Type + "=" + c.Status, c.Reason, c.Message}, isEmpty), ", ")
		if !slices.Contains(out.Conditions, line) {
			out.Conditions = append(out.Conditions, line)
		}
	}
	for _, waiting := range r.plan.StatusWaiting {
		out.StatusWaitsFor = append(out.StatusWaitsFor, waiting.String())
	}
	slices.Sort(out.StatusWaitsFor)
	return out
}

// outcomeHeading begins a new document only for what a pipeline reports. Elsewhere, scripts expect no document without an object.
func (r rendered) outcomeHeading() string {
	if answer := r.plan.Answer; answer != nil && len(r.plan.Status)+len(answer.Conditions)+len(answer.Results) > 0 {
		return "---"
	}
	return "# The instance has:"
}

// waiting says what each resource waits for that is not rendered.
func (r rendered) waiting() map[v1alpha1.NodeID]string {
	waiting := map[v1alpha1.NodeID]string{}
	for _, node := range r.nodes() {
		// Nothing reads a resource with beforeDeletion, so only this shows its readyWhen.
		if (node.Outcome == engine.Pending || isLastStep(node.Node)) && node.Waiting != nil {
			waiting[node.ID] = node.Waiting.String()
		}
	}
	return waiting
}

// waitingLines is waiting for people.
func (r rendered) waitingLines() (lines []string) {
	for id, what := range r.waiting() {
		lines = append(lines, string(id)+" waits for "+what)
	}
	slices.Sort(lines)
	return lines
}

// instanceReport is what krop render -o json has in place of comments.
type instanceReport struct {
	Kind      string                     `json:"kind"`
	Namespace string                     `json:"namespace,omitempty"`
	Name      string                     `json:"name"`
	Waiting   map[v1alpha1.NodeID]string `json:"waiting"`
	outcome
}

func (r rendered) report() instanceReport {
	return instanceReport{Kind: r.instance.GetKind(), Namespace: r.instance.GetNamespace(), Name: r.instance.GetName(), Waiting: r.waiting(), outcome: r.outcome()}
}
