package instance

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// report writes the conflict annotation and the status of the local instance, as far as they differ. A new problem is also an event.
func (p *pass) report(ctx context.Context, problem api.Problem) error {
	if err := p.markConflict(ctx, problem); err != nil {
		return err
	}
	status, err := p.status(problem)
	if err != nil || status == nil || equality.Semantic.DeepEqual(status.Object["status"], p.local.Object["status"]) {
		return err
	}
	before, err := conditionsOf(p.local)
	if err != nil {
		return err
	}
	if err := p.gotLocal(p.locals().UpdateStatus(ctx, status, metav1.UpdateOptions{FieldManager: api.Name})); err != nil {
		return err
	}
	p.warnOfForeignFields(before)
	// What keeps all instances of a kind from syncing is on their binding, and not worth thousands of events.
	had := meta.FindStatusCondition(before, krop.ConditionSynced)
	if problem.Exists() && problem != p.Problem && (had == nil || had.Message != messageOf(problem)) {
		p.Events.Event(p.local, corev1.EventTypeWarning, string(problem.Reason), engine.Truncated(problem.Message))
	}
	return nil
}

// markConflict only removes the annotation if the conflict is known to be over.
func (p *pass) markConflict(ctx context.Context, problem api.Problem) error {
	has, marked := p.local.GetAnnotations()[api.AnnotationConflict]
	var wanted *string
	switch {
	case isConflict(problem.Reason) && has != string(problem.Reason):
		wanted = new(string(problem.Reason))
	case !marked || !p.ownsRemote():
		return nil
	}
	return p.gotLocal(patch(ctx, p.locals(), p.local, metadataPatch{Annotations: map[string]*string{api.AnnotationConflict: wanted}}))
}

// status returns the local instance with the status that it should have; nil if nothing is known. Another's status is never shown.
func (p *pass) status(problem api.Problem) (*unstructured.Unstructured, error) {
	out := p.local.DeepCopy()
	if p.ownsRemote() && p.remote.Object["status"] != nil {
		out.Object["status"] = runtime.DeepCopyJSONValue(p.remote.Object["status"])
		p.translateGenerations(out)
		if err := p.addNotices(out); err != nil {
			return nil, err
		}
	} else if !problem.Exists() {
		return nil, nil
	}
	if problem.Exists() {
		return out, p.overlay(out, problem)
	}
	return out, nil
}

// translateGenerations turns the workspace's generations into the cluster's, which also counts rejected edits. What krop has said of an
// earlier spec stays behind, so that kubectl wait keeps waiting.
func (p *pass) translateGenerations(local *unstructured.Unstructured) {
	translate := func(in any) {
		fields, _ := in.(map[string]any)
		if observed, has := fields[krop.FieldObservedGeneration].(int64); has && p.isCurrent && observed == p.remote.GetGeneration() {
			fields[krop.FieldObservedGeneration] = local.GetGeneration()
		} else if has {
			fields[krop.FieldObservedGeneration] = local.GetGeneration() - 1
		}
	}
	status, _ := local.Object["status"].(map[string]any)
	if p.ReportsGeneration {
		translate(status)
	}
	translate(status["composition"])
	conditions, _ := status["conditions"].([]any)
	for _, condition := range conditions {
		translate(condition)
	}
}

// summary is the part of a status that says how the instance is.
type summary struct {
	State              krop.Summary       `json:"-"`
	BlockedBy          string             `json:"blockedBy"`
	Conditions         []metav1.Condition `json:"conditions"`
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
}

// blockedByLength keeps the column of kubectl get short.
const blockedByLength = 80

// overlay puts a problem in the place of krop's summary. The blueprint's fields and conditions stay.
func (p *pass) overlay(local *unstructured.Unstructured, problem api.Problem) error {
	wanted, err := p.summaryOf(problem)
	if err != nil {
		return err
	}
	others, err := conditionsOf(local)
	if err != nil {
		return err
	}
	replaced := []string{krop.ConditionReady, krop.ConditionSynced, krop.ConditionProgressing, krop.ConditionReconciling, krop.ConditionStalled}
	wanted.Conditions = append(wanted.Conditions, slices.DeleteFunc(others, func(c metav1.Condition) bool { return slices.Contains(replaced, c.Type) })...)
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&wanted)
	if err != nil {
		return err
	}
	if !engine.IsInstance(local) { // krop why knows an instance by this field
		fields["composition"] = map[string]any{}
	}
	for name, value := range fields {
		if err := unstructured.SetNestedField(local.Object, value, "status", name); err != nil {
			return err
		}
	}
	status, _ := local.Object["status"].(map[string]any)
	return readiness.SetState(status, wanted.State, readiness.HasAuthorsState(local))
}

func (p *pass) summaryOf(problem api.Problem) (summary, error) {
	out := summary{State: krop.SummaryInProgress, BlockedBy: quote.Shorten(messageOf(problem), blockedByLength)}
	forHelm := krop.ConditionReconciling
	if problem.Reason == api.ReasonRejected || problem.Reason == api.ReasonNeedsConfirmation || isConflict(problem.Reason) {
		out.State, forHelm = krop.SummaryError, krop.ConditionStalled
	}
	if p.local.GetDeletionTimestamp() != nil {
		out.State = krop.SummaryDeleting
	}
	if p.ReportsGeneration {
		out.ObservedGeneration = p.local.GetGeneration()
	}
	before, err := conditionsOf(p.local)
	for _, kind := range []string{krop.ConditionReady, krop.ConditionSynced, forHelm} {
		condition := metav1.Condition{
			Type: kind, Status: metav1.ConditionFalse, Reason: string(problem.Reason), Message: messageOf(problem),
			ObservedGeneration: p.local.GetGeneration(), LastTransitionTime: metav1.Now(),
		}
		if kind == forHelm {
			condition.Status = metav1.ConditionTrue
		}
		if had := meta.FindStatusCondition(before, kind); had != nil && had.Status == condition.Status {
			condition.LastTransitionTime = had.LastTransitionTime
		}
		out.Conditions = append(out.Conditions, condition)
	}
	return out, err
}

func messageOf(problem api.Problem) string { return api.NotSynced + engine.Truncated(problem.Message) }

func conditionsOf(instance *unstructured.Unstructured) ([]metav1.Condition, error) {
	var status api.Status
	fields, _ := instance.Object["status"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status); err != nil {
		return nil, fmt.Errorf("reading the conditions: %w", err)
	}
	return status.Conditions, nil
}
