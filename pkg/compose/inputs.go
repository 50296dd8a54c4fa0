package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/api/optional"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// This file finds the cached objects that writes rest on. Those of the first plan's writes are read live at once. Those of further writes
// and deletions are only read if a later plan differs from the first.

// inputsOf returns the objects that must be up to date to follow the first plan.
func (w *work) inputsOf(plan *engine.Plan) sets.Set[v1alpha1.ObjectKey] {
	if w.next(plan); w.restsOnAll(plan) {
		return w.reader.unconfirmed()
	}
	if len(w.inventory.unsettled) == 0 {
		return nil
	}
	fields := optional.Or[optional.ChangedInputs](w.scope.request.Program.Graph.Start(w.scope.request.Instance), nil)
	now, later := sets.New[v1alpha1.NodeID](), sets.New[v1alpha1.NodeID]()
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if !w.inventory.unsettled[node.ID] {
			continue
		}
		later.Insert(node.DependsOn...)
		// A write may drop its dependents from the plan, and a child itself shows whether it holds data.
		if w.inventory.isBlocked(node) {
			later.Insert(node.ID)
		}
		for _, child := range node.Children {
			if try := w.inventory.attemptOf(node, child); !w.writer.isSettled(w.inventory.child(child.Key), try) {
				now.Insert(try.inputs(fields)...)
			}
		}
	}
	w.reader.caching.outline, w.reader.caching.deferred = outlineOf(plan), w.inventory.objectsBehind(plan, later)
	return w.inventory.objectsBehind(plan, now)
}

// inputs are the nodes that a write rests on. A field that keeps its value needs none: the write fails unless the child is as it was read.
func (a attempt) inputs(fields optional.ChangedInputs) []v1alpha1.NodeID {
	switch {
	case a.node.UpdatePolicy.Replaces(), a.row.Nested: // the write may delete the child, or its own children
		return []v1alpha1.NodeID{a.node.ID}
	case a.child.Observed == nil, len(a.node.Generated) > 0, fields == nil:
		return a.node.DependsOn
	default:
		return fields.ChangedInputs(a.node.ID, a.child.Object, a.child.Observed)
	}
}

// objectsBehind adds to the nodes all that they depend on, and returns their children and referenced objects.
func (inv *inventory) objectsBehind(plan *engine.Plan, nodes sets.Set[v1alpha1.NodeID]) sets.Set[v1alpha1.ObjectKey] {
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, node := range slices.Backward(plan.Nodes) { // dependents come first
		if !nodes.Has(node.ID) {
			continue
		}
		nodes.Insert(node.DependsOn...)
		if node.Reference != nil {
			keys.Insert(node.Reference.Object())
		}
	}
	for _, row := range inv.rows {
		if nodes.Has(v1alpha1.NodeID(row.ID)) {
			keys.Insert(row.Key())
		}
	}
	return keys
}

// outlined is what a plan wants of one node, or of one child.
type outlined struct {
	outcome engine.Outcome
	child   v1alpha1.ObjectKey
	hash    string
}

func outlineOf(plan *engine.Plan) (outline []outlined) {
	for i := range plan.Nodes {
		outline = append(outline, outlined{outcome: plan.Nodes[i].Outcome})
		for _, child := range plan.Nodes[i].Children {
			outline = append(outline, outlined{child: child.Key, hash: hashOf(child.Object)})
		}
	}
	return outline
}

// confirmDeferred says whether a later plan may be followed. If not, the work has read all objects live, and needs a new one.
func (rd *reader) confirmDeferred(ctx context.Context, plan *engine.Plan) bool {
	deferred := rd.caching.deferred
	if len(deferred) == 0 {
		return true
	}
	if !rd.inventory.repeatsWrite() && slices.Equal(outlineOf(plan), rd.caching.outline) {
		return true
	}
	rd.caching.deferred = nil
	if rd.confirm(ctx, deferred) {
		return true
	}
	rd.confirm(ctx, rd.unconfirmed()) // the news may reach children with further inputs
	return false
}

// repeatsWrite says whether a child is tried again, as after a conflict. Then the write may change other fields than at first.
func (inv *inventory) repeatsWrite() bool {
	for _, state := range inv.children {
		if state.attempts > 0 && state.settled == "" {
			return true
		}
	}
	return false
}
