package gc

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// After a start, the first pass of a ready instance waits for the lists that fill the cache of children. An urgent trigger ends its wait.
const (
	// listPatience is how long lists may take to begin. None does while a plane is down.
	listPatience = 10 * time.Second
	// maxPostponed bounds the wait for lists that are under way.
	maxPostponed = time.Minute
	listPoll     = 50 * time.Millisecond
)

// postpone is called with the instances of the first list, before any child is listed.
func (k *servedKind) postpone(instance *unstructured.Unstructured) {
	cache, key := k.controller.config.Cache, registry.KeyOf(k.export, instance)
	cache.Listed(instance)
	waits := cache != nil && engine.IsReady(instance) && instance.GetDeletionTimestamp() == nil
	if waits {
		k.controller.postponed.Store(key, k)
	}
	if !waits || k.resumed.Load() {
		k.controller.resume(key)
	}
}

// resume gives a postponed instance the pass that covers all triggers until now.
func (l *InstanceController) resume(key v1alpha1.InstanceKey) {
	if _, was := l.postponed.LoadAndDelete(key); was {
		l.enqueue(key, resync)
	}
}

func (l *InstanceController) isPostponed(key v1alpha1.InstanceKey) bool {
	_, is := l.postponed.Load(key)
	return is
}

// enqueueUnlessPostponed is for the events of bindings, which each start has for all consumers. forgetChildrenIn handles real changes.
func (l *InstanceController) enqueueUnlessPostponed(instances map[types.UID]v1alpha1.InstanceKey) {
	for _, key := range instances {
		if !l.isPostponed(key) {
			l.enqueue(key, event)
		}
	}
}

// resumeWhenListed returns when none of the kind's instances is postponed any more.
func (k *servedKind) resumeWhenListed(ctx context.Context) {
	l := k.controller
	if l.config.Cache == nil {
		return
	}
	began := time.Now()
	_ = wait.PollUntilContextCancel(ctx, listPoll, false, func(context.Context) (bool, error) {
		if !k.listed.Load() {
			began = time.Now()
			return false, nil
		}
		waited := time.Since(began)
		return waited > maxPostponed || k.index.size() == 0 || (waited > listPatience || k.hasListedChildren()) && !l.config.Cache.IsListing(), nil
	})
	k.resumed.Store(true)
	for key, of := range l.postponed.Range {
		if of == k {
			l.resume(key.(v1alpha1.InstanceKey))
		}
	}
}

// hasListedChildren says whether each resource of the inventories was listed, on one shard at least.
func (k *servedKind) hasListedChildren() bool {
	for of := range k.index.sources() {
		if _, has := k.listedChildren.Load(of); !has {
			return false
		}
	}
	return true
}
