package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/clients/childcache"
	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Cached children may be late, and together they may show a state that never existed. That is good enough for a status, which their next
// event corrects, and for a write of the child itself, which has its resourceVersion. Whatever else a plan rests on is read live first.

// origin is the stored version of the instance that a request starts from.
func (r Request) origin() *unstructured.Unstructured {
	if r.Before != nil {
		return r.Before
	}
	return r.Instance
}

// cachedSince is 0 if the work must not use the cache. No event corrects the answer to a dry run, a move ends by deleting, and names
// are reserved while a plan is made.
func (w *work) cachedSince() childcache.Moment {
	program, origin := w.request.Program, w.request.origin()
	reservesNames := slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return node.Guarded || node.Managed }) ||
		program.Pipeline != nil && program.Pipeline.Composite != nil
	if w.request.isLive || w.mode.isPreview || w.move != nil || reservesNames || origin.GetResourceVersion() == "" {
		return 0
	}
	return w.composer.Cache.Since(origin)
}

// firstPlan observes the children and plans. If a cached child that matters turns out to be late, it starts over with a new work,
// since planning leaves causes in the inventory.
func (w *work) firstPlan(ctx context.Context) (*work, *engine.Plan, error) {
	w.observe(ctx, w.cachedSince())
	for {
		plan := w.plan(ctx)
		if len(w.cached()) == 0 || w.confirm(ctx, w.inputsOf(plan)) {
			return w, plan, nil
		}
		next, err := w.composer.begin(ctx, w.request, w.mode)
		if err != nil {
			return nil, nil, err
		}
		next.recordReads(w.readings)
		w = next
	}
}

// cached are the children that the work only knows from the cache.
func (w *work) cached() sets.Set[v1alpha1.ObjectKey] {
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, r := range w.readings {
		if r.isCached && w.child(r.key).live == r.object {
			keys.Insert(r.key)
		}
	}
	return keys
}

// confirm reads those of the children live that are from the cache, and says whether all were up to date. If not, the work is outdated.
func (w *work) confirm(ctx context.Context, children sets.Set[v1alpha1.ObjectKey]) bool {
	var asked []*reading
	for i, r := range w.readings {
		if r.isCached && children.Has(r.key) {
			asked = append(asked, &w.readings[i])
		}
	}
	return !slices.Contains(composing.InParallel(ctx, asked, func(ctx context.Context, r *reading) bool {
		cached := r.object
		*r = w.readChild(ctx, r.row, 0)
		return r.err == nil && r.object.GetUID() == cached.GetUID() && r.object.GetResourceVersion() == cached.GetResourceVersion()
	}), false)
}

// inputsOf returns the children that must be up to date to follow the plan, and the plans that come after its writes.
func (w *work) inputsOf(plan *engine.Plan) sets.Set[v1alpha1.ObjectKey] {
	if w.next(plan); w.restsOnAll(plan) {
		return w.cached()
	}
	inputs := sets.New[v1alpha1.NodeID]()
	for _, node := range slices.Backward(plan.Nodes) { // dependents come first
		// A write may drop its dependents from the plan, and a child itself shows whether it holds data.
		if w.isBlocked(&node) || w.unsettled[node.ID] && node.UpdatePolicy.Replaces() {
			inputs.Insert(node.ID)
		}
		if w.unsettled[node.ID] || inputs.Has(node.ID) {
			inputs.Insert(node.DependsOn...)
		}
	}
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, row := range w.rows {
		if id := v1alpha1.NodeID(row.ID); inputs.Has(id) || row.Nested && w.unsettled[id] { // its update may delete its own children
			keys.Insert(row.Key())
		}
	}
	return keys
}

// restsOnAll says whether the plan may drop a child or hold the instance, or passes values on where no dependency shows it: through
// functions, through a parent, or by a reference to a child.
func (w *work) restsOnAll(plan *engine.Plan) bool {
	demand := plan.Demands()
	if w.suspectsRestore(w.request.Instance) || slices.ContainsFunc(w.rows, func(row v1alpha1.ComposedResource) bool {
		return row.Name != "" && (fate.IsLeaving(row) || demand(row) != engine.Wanted)
	}) {
		return true
	}
	passesOn := w.request.Program.Pipeline != nil || IsNestedInstance(w.request.Instance)
	for reference := range w.references {
		passesOn = passesOn || w.children[reference.ObjectKey] != nil
	}
	return passesOn && (len(w.unsettled) > 0 || w.changesStatus(plan))
}

func (w *work) changesStatus(plan *engine.Plan) bool {
	next := w.request.Instance.DeepCopy()
	return setStatus(next, w.status(plan, w.describeRows(plan))) != nil || !equality.Semantic.DeepEqual(next.Object["status"], w.request.Instance.Object["status"])
}
