package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// Cached children may be late, and together they may show a state that never existed. That is good enough for a status, which their next
// event corrects, and for a write of the child itself, which has its resourceVersion. Whatever else a plan rests on is read live first.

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

// baseline is 0 if the work must not use the cache. No event corrects the answer to a dry run, and a move ends by deleting.
func (rd *reader) baseline() childcache.Moment {
	origin := rd.scope.request.origin()
	if rd.scope.request.isLive || rd.scope.mode.isPreview || rd.scope.move != nil || origin.GetResourceVersion() == "" {
		return 0
	}
	return rd.scope.composer.Cache.Since(origin)
}

// readsGuarded says whether a program reads a Secret that is checked before and after each read, and so is never from the cache.
func readsGuarded(program *engine.Program) bool {
	return slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return node.Guarded })
}

// cachedSince is 0 if the work reads all live. So does one that decides whose Secrets and external objects are: a client's write, a
// handover, or the pass of an instance that shares an external object.
func (rd *reader) cachedSince() childcache.Moment {
	program := rd.scope.request.Program
	isComposite := program.Pipeline != nil && program.Pipeline.Composite != nil
	if !isComposite && !readsGuarded(program) && !slices.ContainsFunc(program.Nodes, func(node engine.Node) bool { return node.Managed }) {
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
	for i, now := range pass.InParallel(ctx, asked, func(ctx context.Context, r *reading) reading { return rd.readChild(ctx, r.row, 0) }) {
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
	for _, now := range pass.InParallel(ctx, asked, rd.readReference) {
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
