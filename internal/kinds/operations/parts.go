package operations

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// partsLeft counts the parts that have finished, and returns the others: first those that have begun, and then new ones.
func (b *batch) partsLeft(ctx context.Context) (left []*storedRun, _ error) {
	stored, err := b.runs.partsOf(ctx, b.run.OperationRun)
	if err != nil {
		return nil, err
	}
	selected, versions, err := b.selected(ctx)
	if err != nil {
		return nil, err
	}
	for _, part := range stored {
		if delete(selected, part.Spec.Instance.UID); part.Status.State.IsFinished() {
			b.count(part)
		} else {
			left = append(left, part)
		}
	}
	b.progress.Total = int32(len(stored) + len(selected))
	failed := sets.New[types.UID]()
	for _, entry := range b.backlog.where(backlogEntry.hasFailed) {
		failed.Insert(entry.Instance.UID)
	}
	for _, instance := range fairOrder(slices.Collect(maps.Values(selected)), failed) {
		part := b.newPart(instance)
		part.listedVersion = versions[instance.UID]
		left = append(left, part)
	}
	return left, nil
}

// selected also returns the resourceVersions.
func (b *batch) selected(ctx context.Context) (map[types.UID]v1alpha1.RunObject, map[types.UID]string, error) {
	served, err := b.runnable(b.op.Operation)
	if err != nil {
		return nil, nil, err
	}
	instances, err := served.Records.List(ctx)
	selected := make(map[types.UID]v1alpha1.RunObject, len(instances))
	versions := make(map[types.UID]string, len(instances))
	for i := range instances {
		if b.op.Instances.Matches(labels.Set(instances[i].GetLabels())) {
			selected[instances[i].GetUID()] = instanceOf(&instances[i], b.Paths)
			versions[instances[i].GetUID()] = instances[i].GetResourceVersion()
		}
	}
	return selected, versions, err
}

func (b *batch) newPart(instance v1alpha1.RunObject) *storedRun {
	of := b.parent.Spec
	part := newRun(b.op.Operation, b.op.RunName(of.Trigger, b.parent.Name, string(instance.UID)), of.Trigger, of.Time.Time)
	part.Labels[v1alpha1.LabelParentRun] = b.parent.Name
	part.Spec.Parent, part.Spec.Instance, part.Spec.Watched, part.Spec.DryRun = b.parent.Name, &instance, of.Watched, of.DryRun
	part.Spec.WatchedDeleted = of.WatchedDeleted
	return part
}

// fairOrder matters to a run that stops after too many failures. The instances that have failed before come last, consumers take turns,
// and chance decides the rest. That also spreads the load over shards.
func fairOrder(instances []v1alpha1.RunObject, failed sets.Set[types.UID]) []v1alpha1.RunObject {
	rand.Shuffle(len(instances), func(i, j int) { instances[i], instances[j] = instances[j], instances[i] })
	turns, rank := map[string]int{}, make(map[types.UID]int, len(instances))
	for _, each := range instances {
		if rank[each.UID] = len(instances); !failed.Has(each.UID) {
			rank[each.UID] = turns[each.Cluster]
			turns[each.Cluster]++
		}
	}
	slices.SortStableFunc(instances, func(a, b v1alpha1.RunObject) int { return cmp.Compare(rank[a.UID], rank[b.UID]) })
	return instances
}

// executePart goes on with a part until it has finished, so that trouble with one stops no other. It fails if no part can go on.
func (b *batch) executePart(ctx context.Context, part *storedRun, enter func(phase)) error {
	for {
		part.parentUID = b.parent.UID
		err := recovering(ctx, func() error { return b.work(ctx, part, enter) })
		if err == nil {
			return nil
		}
		for ; err != nil; err = b.reload(ctx, part) {
			if _, blocked := b.runnable(b.op.Operation); blocked != nil || ctx.Err() != nil {
				return err
			}
			klog.FromContext(ctx).V(1).Info("work on a run is postponed", "err", err)
			enter(retrying)
			_ = concurrent.Sleep(ctx, workerPause) // reload sees the end too
		}
	}
}

// reload drops what is not stored of a part.
func (b *batch) reload(ctx context.Context, part *storedRun) error {
	stored, err := b.runs.get(ctx, b.op.provider, part.Name)
	if apierrors.IsNotFound(err) {
		stored, err = b.newPart(*part.Spec.Instance), nil
	}
	if err == nil {
		*part = *stored
	}
	return err
}
