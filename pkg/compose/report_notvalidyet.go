package compose

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// Compositions return all objects at once, also those that need a value from a sibling. Such a child waits although its API rejects it. It
// needs no retry, since the change of a sibling is an event.

const waitsForSiblings = " is not valid yet, and waits for other children: "

// lackingValues are the rejected children that a value from a sibling could make valid.
func (r *report) lackingValues(plan *engine.Plan) (lacking []rejection.Finding) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if !node.Composed {
			continue
		}
		for _, child := range node.Children {
			if err := r.inventory.child(child.Key).err; r.mayBecomeValid(child, err) {
				lacking = append(lacking, rejection.Finding{Node: node, Key: child.Key, Err: err})
			}
		}
	}
	return lacking
}

// isMalformed says whether an API has rejected an object for its content.
func isMalformed(err error) bool { return apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) }

func (r *report) mayBecomeValid(child engine.Child, err error) bool {
	var answer apierrors.APIStatus
	if !errors.As(err, &answer) || !isMalformed(err) {
		return false
	}
	rejected := composite.Rejected{Object: child.Object, Instance: r.scope.request.Instance, Key: child.ProducedKey}
	if details := answer.Status().Details; details != nil {
		rejected.Causes = rejection.Distinct(details.Causes)
	}
	for _, step := range r.scope.request.Program.Pipeline.Steps {
		if step.Function != v1alpha1.FunctionAutoReady {
			rejected.Inputs = append(rejected.Inputs, step.Input)
		}
	}
	return rejected.MayBecomeValid()
}

// notValidYet returns a message for each rejected child that waits for its siblings.
func (r *report) notValidYet(plan *engine.Plan) map[v1alpha1.ObjectKey]string {
	lacking := r.lackingValues(plan)
	if len(lacking) == 0 {
		return nil
	}
	waiting := map[v1alpha1.ObjectKey]string{}
	unfinished, written := r.siblingsToCome(plan, lacking)
	for _, f := range lacking {
		// An update that breaks an existing child gets no credit for siblings that it doesn't touch.
		row := r.inventory.row(f.Key)
		breaks := r.scope.mode.checksOnly && r.inventory.child(f.Key).live != nil && row != nil && row.Reason != v1alpha1.ReasonNotValidYet
		if written || unfinished && !breaks {
			waiting[f.Key] = engine.Truncated(r.describeLack(f))
		}
	}
	return waiting
}

// siblingsToCome says whether a child may still bring a value, and whether one is about to be created or changed. Children that lack one, or that come
// after such a child, bring none.
func (r *report) siblingsToCome(plan *engine.Plan, lacking []rejection.Finding) (unfinished, written bool) {
	for _, row := range engine.Rows(plan, nil) {
		node := plan.Node(v1alpha1.NodeID(row.ID))
		state := cmp.Or(r.inventory.children[row.Key()], &childState{})
		if row.State == v1alpha1.StateIgnored || composite.IsConnectionKey(row.ProducedKey) || !node.Produced || r.inventory.isBlocked(node) ||
			r.isRejectedBelow(node, row) || slices.ContainsFunc(lacking, func(f rejection.Finding) bool { return f.Key == row.Key() }) {
			continue
		}
		written = written || r.scope.mode.checksOnly && state.attempts > 0 && (state.live == nil || state.settled != hashOf(state.live))
		unfinished = unfinished || row.State != v1alpha1.StateReady || state.live != nil && composite.AwaitsController(state.live)
	}
	return unfinished, written
}

// isRejectedBelow says whether a row is of a nested instance that has failed for a rejected child. That instance can't know that its parent
// may still pass it a value.
func (r *report) isRejectedBelow(node *engine.NodePlan, row v1alpha1.ComposedResource) bool {
	if row.State != v1alpha1.StateUnhealthy || !row.Nested || node == nil || !node.Composed || r.inventory.observed[row.Key()] == nil {
		return false
	}
	below, err := engine.CompositionOf(r.inventory.observed[row.Key()])
	return err == nil && slices.ContainsFunc(below.Resources, func(r v1alpha1.ComposedResource) bool { return r.Reason == v1alpha1.ReasonChildRejected })
}

// describeLack sorts the causes. API servers list them in any order, and each pass would write another status.
func (r *report) describeLack(f rejection.Finding) string {
	p := rejection.Classify(r.scope.request.subject(), f)
	var fields []string
	for _, cause := range p.Causes {
		if cause.Field != "" && cause.Field != "<nil>" {
			fields = append(fields, cause.Field+": "+cause.Message)
		}
	}
	slices.Sort(fields)
	row := v1alpha1.ComposedResource{Target: f.Key.Target, Kind: f.Node.GVK.Kind, Namespace: f.Key.Namespace, Name: f.Key.Name}
	return engine.Describe(row) + waitsForSiblings + cmp.Or(strings.Join(fields, "; "), p.Message)
}

// failedForGood are the failed children without those that are not valid yet.
func (r *report) failedForGood(plan *engine.Plan) []rejection.Finding {
	waiting := r.notValidYet(plan)
	return slices.DeleteFunc(r.failedChildren(plan), func(f rejection.Finding) bool { return waiting[f.Key] != "" })
}

func (r *report) describeNotValidYet(plan *engine.Plan, rows []v1alpha1.ComposedResource) {
	waiting := r.notValidYet(plan)
	isUnfinished := sync.OnceValue(func() bool {
		unfinished, _ := r.siblingsToCome(plan, r.lackingValues(plan))
		return unfinished
	})
	for i := range rows {
		switch row := &rows[i]; {
		case waiting[row.Key()] != "":
			row.State = v1alpha1.StatePending
			pass.Explanation{Reason: v1alpha1.ReasonNotValidYet, Message: waiting[row.Key()]}.PutInto(row)
		case row.Nested && r.isRejectedBelow(plan.Node(v1alpha1.NodeID(row.ID)), *row) && isUnfinished():
			row.State = v1alpha1.StateApplied
			pass.Explanation{Reason: v1alpha1.ReasonNotValidYet, Message: engine.Describe(*row) + waitsForSiblings + row.Message}.PutInto(row)
		}
	}
}

func notValidWarnings(rows []v1alpha1.ComposedResource) (warnings []string) {
	for i := range rows {
		if rows[i].Reason == v1alpha1.ReasonNotValidYet && len(warnings) < rejection.MaxCauses {
			warnings = append(warnings, rows[i].Message)
		}
	}
	return warnings
}
