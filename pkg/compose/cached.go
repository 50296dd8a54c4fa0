package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/clients/childcache"
	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/composing/nameguard"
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

// caching is how a work uses the cache. With the zero value, it reads all live.
type caching struct {
	// baseline is the cache's Since for the instance.
	baseline childcache.Moment
	// readsReferences says that referenced objects may come from the cache. references are those that have, and are not confirmed.
	readsReferences bool
	references      map[engine.ReferenceKey]lookup
	// deferred are the objects to confirm once a plan has another outline than the first.
	deferred sets.Set[v1alpha1.ObjectKey]
	outline  []outlined
	// wasLate says that a cached object has turned out to be outdated.
	wasLate bool
}

// baseline is 0 if the work must not use the cache. No event corrects the answer to a dry run, a move ends by deleting, and a guarded
// Secret is checked before and after each read.
func (rd *reader) baseline() childcache.Moment {
	origin := rd.scope.request.origin()
	isGuarded := slices.ContainsFunc(rd.scope.request.Program.Nodes, func(node engine.Node) bool { return node.Guarded })
	if rd.scope.request.isLive || rd.scope.mode.isPreview || rd.scope.move != nil || isGuarded || origin.GetResourceVersion() == "" {
		return 0
	}
	return rd.scope.composer.Cache.Since(origin)
}

// cachedSince is 0 if the work reads all live. So does one that decides whose external objects are: a client's write, a handover, or the
// pass of an instance that shares one.
func (rd *reader) cachedSince() childcache.Moment {
	program := rd.scope.request.Program
	isComposite := program.Pipeline != nil && program.Pipeline.Composite != nil
	if !isComposite && !slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return node.Managed }) {
		return rd.caching.baseline
	}
	if rd.scope.mode.isWrite || rd.scope.takeover.Record() != nil || nameguard.SharesExternal(rd.scope.request.origin()) {
		return 0
	}
	return rd.caching.baseline
}

// referenceSince is 0 if a node's object is read live. The export's watch doesn't cover what is read through another export, and it is
// behind krop's own writes of children.
func (rd *reader) referenceSince(node *engine.NodePlan) childcache.Moment {
	if !rd.caching.readsReferences || rd.scope.readerOf(node).Program != rd.scope.request.Program || rd.inventory.children[node.Reference.Object()] != nil {
		return 0
	}
	return rd.caching.baseline
}

// firstPlan observes the children and plans. If a cached object that matters turns out to be late, it starts over with a new work,
// since planning leaves causes in the inventory.
func (w *work) firstPlan(ctx context.Context) (*work, *engine.Plan, error) {
	w.reader.caching = caching{baseline: w.reader.baseline(), references: map[engine.ReferenceKey]lookup{}}
	since := w.reader.cachedSince()
	// A client expects its write to see the object that it has changed just before.
	w.reader.caching.readsReferences = since != 0 && !w.scope.mode.isWrite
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

// cached are the children that the work only knows from the cache.
func (inv *inventory) cached() sets.Set[v1alpha1.ObjectKey] {
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, r := range inv.readings {
		if r.isCached && inv.child(r.key).live == r.object {
			keys.Insert(r.key)
		}
	}
	return keys
}

// unconfirmed are the children and the referenced objects that the work only knows from the cache.
func (rd *reader) unconfirmed() sets.Set[v1alpha1.ObjectKey] {
	keys := rd.inventory.cached()
	for reference := range rd.caching.references {
		keys.Insert(reference.ObjectKey)
	}
	return keys
}

// confirm reads those of the objects live that are from the cache, and says whether all were up to date. If not, the last plan is outdated.
func (rd *reader) confirm(ctx context.Context, objects sets.Set[v1alpha1.ObjectKey]) bool {
	late := rd.confirmChildren(ctx, objects) + rd.confirmReferences(ctx, objects)
	if late > 0 {
		rd.caching.wasLate = true
	}
	return late == 0
}

func (rd *reader) confirmChildren(ctx context.Context, objects sets.Set[v1alpha1.ObjectKey]) (late int) {
	var asked []*reading
	for i, r := range rd.inventory.readings {
		if r.isCached && objects.Has(r.key) && rd.inventory.child(r.key).live == r.object {
			asked = append(asked, &rd.inventory.readings[i])
		}
	}
	for i, now := range composing.InParallel(ctx, asked, func(ctx context.Context, r *reading) reading { return rd.readChild(ctx, r.row, 0) }) {
		if now.err != nil || !isSameVersion(now.object, asked[i].object) {
			late++
			rd.inventory.recordRead(now)
			rd.inventory.child(now.key).settled = "" // the result of its dry run is replaced
		}
		*asked[i] = now
	}
	return late
}

func (rd *reader) confirmReferences(ctx context.Context, objects sets.Set[v1alpha1.ObjectKey]) (late int) {
	var asked []lookup
	for key, cached := range rd.caching.references {
		if objects.Has(key.ObjectKey) {
			asked = append(asked, lookup{node: cached.node})
			rd.caching.readsReferences = false
		}
	}
	for _, now := range composing.InParallel(ctx, asked, rd.readReference) {
		cached := rd.caching.references[now.node.Reference.Key()]
		if now.err != nil || !slices.EqualFunc(now.objects, cached.objects, isSameVersion) {
			late++
		}
		rd.recordReference(ctx, now)
	}
	return late
}

func isSameVersion(a, b *unstructured.Unstructured) bool {
	return a.GetUID() == b.GetUID() && a.GetResourceVersion() == b.GetResourceVersion()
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

func (r *report) changesStatus(plan *engine.Plan) bool {
	next := r.scope.request.Instance.DeepCopy()
	return setStatus(next, r.status(plan, r.describeRows(plan))) != nil || !equality.Semantic.DeepEqual(next.Object["status"], r.scope.request.Instance.Object["status"])
}
