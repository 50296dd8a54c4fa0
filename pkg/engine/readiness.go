package engine

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// knownKind is nil if the node's kind has no row.
func (n *Node) knownKind() *knownkinds.Row {
	if !fate.IsCustom(n.GVK.Group) {
		return nil
	}
	return knownkinds.Find(n.GVK, n.Traits.Categories...)
}

// readinessInput is what the blueprint says about an object. holds says whether all readyWhen do, if there are any.
func (n *NodePlan) readinessInput(object *unstructured.Unstructured, holds bool) readiness.Input {
	input := readiness.Input{Object: object, Known: n.knownKind(), ReadsGeneration: n.Traits.ReadsGeneration}
	switch {
	case n.HasReadyWhen && holds:
		input.ReadyWhen = readiness.SaysReady
	case n.HasReadyWhen:
		input.ReadyWhen = readiness.SaysNotReady
	}
	return input
}

var opinions = map[Verdict]readiness.Opinion{VerdictReady: readiness.SaysReady, VerdictNotReady: readiness.SaysNotReady}

// readinessOf is for a child that is observed.
func (n *NodePlan) readinessOf(child Child) readiness.Report {
	input := n.readinessInput(asRunning(child.Observed), n.Ready || child.Ready)
	input.Function, input.NeedsFunction = opinions[child.verdict], n.Composed
	input.Installed = child.installed
	if child.Run.CleanedUp {
		input.Known = nil // the inventory keeps too little of the status to satisfy a row
	}
	return readiness.Of(input)
}

// ownReason is added to what is said of a child whose readyWhen does not hold; may be empty. For a list, path starts with its index.
func (n *NodePlan) ownReason(path string) string {
	index := n.index(path)
	if !n.HasReadyWhen || index < 0 || index >= len(n.Children) || n.Children[index].Observed == nil {
		return ""
	}
	if reason := n.readinessOf(n.Children[index]).Reason; reason != "" {
		return ", and reports " + reason
	}
	return ""
}

// reportReadiness sets the state of a child's row to Ready, Applied or Unhealthy.
func (p *Plan) reportReadiness(row *v1alpha1.ComposedResource, object *unstructured.Unstructured, report readiness.Report) {
	setReady(row)
	if report.Level == readiness.Unchecked && fate.IsCustom(object.GroupVersionKind().Group) {
		row.Reason = v1alpha1.ReasonNotChecked
		if report.Summary != "" {
			row.Message = Describe(*row) + " says that it is ready. Its workloads are not checked: " + report.Summary
		}
	}
	if report.CountsAsReady() {
		return
	}
	row.State, row.Reason = v1alpha1.StateApplied, v1alpha1.ReasonNotReady
	said := "is not ready yet"
	if report.Level == readiness.Failed {
		row.State, said = v1alpha1.StateUnhealthy, "has failed"
	}
	// A nested instance has redacted its own message, and the rest of it is krop's wording.
	if row.Target == v1alpha1.TargetConsumer && !IsInstance(object) {
		report.Message = p.secrets.Text(report.Message)
	}
	why := explanation(row.Target, report)
	switch {
	case why == "":
		row.Message = Describe(*row) + " " + said
	case row.Target == v1alpha1.TargetConsumer && report.Summary == "" && IsInstance(object): // the cause comes first, however deep it is
		row.Message = why + nested + Describe(*row) + " " + said
	default:
		row.Message = fmt.Sprintf("%s %s (%s)", Describe(*row), said, why)
	}
	row.Message = Truncated(row.Message)
}

// nested is between the cause and the nested instance that isn't ready because of it.
const nested = ", so "

// IsInstance says whether krop has composed the object.
func IsInstance(object *unstructured.Unstructured) bool {
	_, found, _ := unstructured.NestedMap(object.Object, "status", "composition")
	return found
}

// StatusConditions returns the conditions in the status of an object.
func StatusConditions(object *unstructured.Unstructured) ([]metav1.Condition, error) {
	var status struct {
		Conditions []metav1.Condition `json:"conditions"`
	}
	fields, ok := object.Object["status"].(map[string]any)
	if !ok {
		return nil, nil
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status); err != nil {
		return nil, fmt.Errorf("stored conditions: %w", err)
	}
	return status.Conditions, nil
}

// explanation is why a child isn't ready. What its controller has written is quoted from the consumer's workspace only:
// on other planes it may name objects of other consumers, so that the reason, which is one word, has to do.
func explanation(target v1alpha1.Target, report readiness.Report) string {
	quoted := report.Reason
	if target == v1alpha1.TargetConsumer && report.Message != "" {
		quoted = report.Message
	}
	if report.Summary == "" || quoted == "" {
		return report.Summary + quoted
	}
	if report.IsOutdated {
		return quoted + "; " + report.Summary
	}
	return report.Summary + ": " + quoted
}
