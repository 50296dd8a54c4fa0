package gc

import (
	"context"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// The resync looks at every instance once per period, in case an event was lost. A pass reads each child, which costs an API server far
// more than listing its metadata. So the children of a kind with many instances are listed, and settled instances get a pass
// if the list doesn't show what they have observed. Whatever goes wrong with a list only leads to passes.

const (
	// resyncSlots is the number of parts into which a resync divides all instances, to spread the load. With the default resync of ten
	// minutes, there is a part every ten seconds.
	resyncSlots = 60
	// periodsPerPass is how often a settled instance gets a pass anyway, for what no child shows, such as an absent namespace.
	periodsPerPass = 6
	// lateSlots is how many slots a kind's list may be overdue. After that, all its instances get their usual passes.
	lateSlots = 6
	// manyInstances is the least number of settled instances for a list. A list looks at all objects of the resource.
	manyInstances = 64
	// listTimePerInstance ends lists that would take about as long as the passes.
	listTimePerInstance = 20 * time.Millisecond
)

func (l *InstanceController) slotTime() time.Duration { return l.config.Resync / resyncSlots }

// awaitSlot returns false if ctx ends first.
func (l *InstanceController) awaitSlot(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(wait.Jitter(l.slotTime(), delayJitter)):
		return true
	}
}

var resyncSeed = maphash.MakeSeed()

// resyncHash decides when an instance has its turn. It differs after each start.
func resyncHash(key v1alpha1.InstanceKey) uint64 { return maphash.Comparable(resyncSeed, key) }

// resync enqueues the instances part by part.
func (l *InstanceController) resync(ctx context.Context) {
	for slot := uint64(0); l.awaitSlot(ctx); slot++ {
		isDue := func(key v1alpha1.InstanceKey, slots uint64) bool {
			return resyncHash(key)%slots == slot%slots
		}
		for _, kind := range l.allKinds() {
			program, _ := kind.current()
			isListed := kind.wereChildrenListedWithin(l.config.Resync + lateSlots*l.slotTime())
			for _, key := range kind.index.where(func(i *indexed) bool {
				if isListed && i.isSettled(program) {
					return isDue(i.key, resyncSlots*periodsPerPass)
				}
				return isDue(i.key, resyncSlots)
			}) {
				l.enqueueAfter(key, bulkResync, rand.N(l.slotTime()+1)) // together, they would delay all else for seconds
			}
			if slot%resyncSlots == 0 {
				kind.checkAllBindings()
			}
		}
		if slot%resyncSlots == 0 {
			l.checkRecords(allExports)
		}
	}
}

// isSettled says whether a list can stand in for the instance's pass. Children on a provider's Host are not listed: it may send pages forever.
func (i *indexed) isSettled(current *engine.Program) bool {
	return i.progress.isReady() && i.progress.revision == current.Revision && current.Pipeline == nil &&
		!i.keepsOrphans && i.host == "" && len(i.references) == 0
}

// resyncByLists lists the children of each kind with many settled instances once per period, one kind at a time.
func (l *InstanceController) resyncByLists(ctx context.Context) {
	for l.awaitSlot(ctx) {
		for _, kind := range l.allKinds() {
			if kind.wereChildrenListedWithin(l.config.Resync) {
				continue
			}
			switch settled := kind.settled(); {
			case len(settled) >= manyInstances:
				kind.childrenListedAt.Store(new(time.Now()))
				kind.enqueueChanged(ctx, settled)
			case kind.childrenListedAt.Swap(nil) != nil: // they have had no pass in this period
				kind.enqueueChanged(ctx, settled)
			}
		}
	}
}

func (k *servedKind) wereChildrenListedWithin(period time.Duration) bool {
	at := k.childrenListedAt.Load()
	return at != nil && time.Since(*at) < period
}

// settled returns the settled instances that this replica reconciles.
func (k *servedKind) settled() map[types.UID]v1alpha1.InstanceKey {
	program, _ := k.current()
	settled := k.index.where(func(i *indexed) bool { return i.isSettled(program) })
	maps.DeleteFunc(settled, func(_ types.UID, key v1alpha1.InstanceKey) bool { return !k.owns(key.Cluster) })
	return settled
}

// enqueueChanged enqueues the instances with a child that isn't listed at its observed version. If that is all of them, they are spread
// over one period, in the same order each time.
func (k *servedKind) enqueueChanged(ctx context.Context, instances map[types.UID]v1alpha1.InstanceKey) {
	unchanged := k.unchangedChildren(ctx, instances)
	changed := maps.Clone(instances)
	maps.DeleteFunc(changed, func(uid types.UID, _ v1alpha1.InstanceKey) bool { return k.index.hasOnly(uid, unchanged[uid]) })
	spread := k.controller.config.Resync / time.Duration(max(1, len(instances))) * time.Duration(len(changed))
	for _, key := range changed {
		k.controller.enqueueAfter(key, bulkResync, time.Duration(resyncHash(key)%uint64(spread+1)))
	}
}

// unchangedChildren returns the childHash of each child that is listed at the version that its instance has observed.
func (k *servedKind) unchangedChildren(ctx context.Context, instances map[types.UID]v1alpha1.InstanceKey) map[types.UID][]uint64 {
	lister := k.controller.config.adapted.lister
	if lister == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(time.Duration(len(instances))*listTimePerInstance, passTimeout))
	defer cancel()
	program, _ := k.current()
	unchanged := map[types.UID][]uint64{}
	for of := range k.index.sources() {
		if of.host != "" {
			continue
		}
		err := lister.ListChildren(ctx, of.target, k.export, engine.BlueprintLabel(program.Blueprint), of.gvr, func(listed metav1.Object) {
			child := k.candidateOf(of, listed)
			key, isAsked := instances[child.instance]
			hash := childHash(child.key())
			if isAsked && k.controller.observed.versionOf(key, child.uid) == listed.GetResourceVersion() && k.index.lists(child) {
				if at, found := slices.BinarySearch(unchanged[child.instance], hash); !found {
					unchanged[child.instance] = slices.Insert(unchanged[child.instance], at, hash)
				}
			}
		})
		if err != nil {
			klog.FromContext(ctx).V(2).Info("the resync reads children one by one", "export", k.export.String(), "resource", of.String(), "err", err)
		}
	}
	return unchanged
}

// hasOnly says whether these sorted hashes are those of all children in an instance's inventory.
func (x *index) hasOnly(instance types.UID, children []uint64) bool {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	i, ok := x.instances[instance]
	return ok && slices.Equal(i.children, children)
}
