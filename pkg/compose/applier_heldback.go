package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// scalableIn has the replicas that held-back workloads get while they wait. None changes while data waits for its rescue: the last Pod
// may be what keeps it.
func scalableIn(inv *inventory, plan *engine.Plan) map[v1alpha1.ObjectKey]int64 {
	wanted := map[v1alpha1.ObjectKey]int64{}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if slices.ContainsFunc(node.Children, func(child engine.Child) bool { return inv.awaitsRescue(node, child.Key) }) {
			return nil
		}
		isHeldBack := node.Outcome == engine.Pending || (node.Outcome == engine.Desired && inv.isBlocked(node))
		if !isHeldBack {
			continue
		}
		for key, replicas := range plan.ReplicasOf(node) {
			if live := inv.observed[key]; live != nil && !isTerminating(live) {
				wanted[key] = replicas
			}
		}
	}
	return wanted
}

// scaleHeldBack changes nothing but the replicas of these workloads. It says whether it has written one.
func (ap *applier) scaleHeldBack(ctx context.Context, plan *engine.Plan, stored *unstructured.Unstructured) (bool, error) {
	wanted := scalableIn(ap.inventory, plan)
	scaled := func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		if has, _ := workloads.Of(live).Replicas(); has == wanted[row.Key()] {
			return nil
		}
		out := live.DeepCopy()
		_ = unstructured.SetNestedField(out.Object, wanted[row.Key()], workloads.ReplicasPath...) // it is a stored workload
		// No plan has this object, so the first write after the wait is not left out.
		v1alpha1.Annotate(out, v1alpha1.AnnotationDesiredHash, engine.HashOf(hashOf(live)))
		return ap.scope.request.withCounter(out, live, ap.inventory.counter)
	}
	rows := slices.DeleteFunc(named(ap.inventory.rows), func(row v1alpha1.ComposedResource) bool {
		_, isWanted := wanted[row.Key()]
		return !isWanted || fate.IsLeaving(row) || scaled(row, ap.inventory.observed[row.Key()]) == nil
	})
	if len(rows) == 0 {
		return false, nil
	}
	if err := ap.scope.request.checkCurrent(ctx, ap.instances, stored); err != nil {
		return false, err
	}
	err := ap.scope.composer.editAll(ctx, ap.scope.request, rows, scaled)
	for _, row := range rows {
		ap.inventory.recordRead(ap.reader.readChild(ctx, row, 0))
	}
	return true, err
}
