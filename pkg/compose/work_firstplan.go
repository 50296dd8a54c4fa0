package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// This file finds the cached objects that writes rest on. Those of the first plan's writes are read live at once. Those of further writes
// and deletions are only read if a later plan differs from the first.

// firstPlan observes the children and plans. If a cached object that matters turns out to be late, it starts over with a new work,
// since planning leaves causes in the inventory.
func (w *work) firstPlan(ctx context.Context) (*work, *engine.Plan, error) {
	w.reader.caching = caching{baseline: w.reader.baseline(), references: map[engine.ReferenceKey]lookup{}}
	since := w.reader.cachedSince()
	// A client expects its write to see the object that it has changed just before.
	w.reader.caching.readsReferences = since != 0 && !w.scope.mode.isWrite && !readsGuarded(w.scope.request.Program)
	w.reader.observe(ctx, since)
	for {
		plan := w.planner.plan(ctx)
		w.reader.caching.readsReferences = false
		if len(w.reader.unconfirmed()) > 0 {
			w.reader.confirm(ctx, w.inputsOf(plan))
		}
		if !w.reader.caching.wasLate {
			return w, plan, nil
		}
		next, err := w.scope.composer.begin(ctx, w.scope.request, w.scope.mode)
		if err != nil {
			return nil, nil, err
		}
		next.reader.caching.baseline = w.reader.caching.baseline
		next.inventory.recordReads(w.inventory.readings)
		w = next
	}
}

// restsOnAll says whether the plan may drop a child or hold the instance, or passes values on where no dependency shows it: through
// functions, through a parent, or by a reference to a child.
func (w *work) restsOnAll(plan *engine.Plan) bool {
	demand := plan.Demands()
	if w.inventory.suspectsRestore(w.scope.request.Instance) || slices.ContainsFunc(w.inventory.rows, func(row v1alpha1.ComposedResource) bool {
		return row.Name != "" && (fate.IsLeaving(row) || demand(row) != engine.Wanted)
	}) {
		return true
	}
	passesOn := w.scope.request.Program.Pipeline != nil || IsNestedInstance(w.scope.request.Instance)
	for reference := range w.reader.references {
		passesOn = passesOn || w.inventory.children[reference.ObjectKey] != nil
	}
	return passesOn && (len(w.inventory.unsettled) > 0 || w.report.changesStatus(plan))
}

// inputsOf returns the objects that must be up to date to follow the first plan.
func (w *work) inputsOf(plan *engine.Plan) sets.Set[v1alpha1.ObjectKey] {
	if w.next(plan); w.restsOnAll(plan) {
		return w.reader.unconfirmed()
	}
	if len(w.inventory.unsettled) == 0 {
		return nil
	}
	fields, _ := w.scope.request.Program.Graph.Start(w.scope.request.Instance) // nil only if all nodes have failed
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
