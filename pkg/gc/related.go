package gc

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
)

// kindsIn returns the kinds that were seen to have instances in a workspace; all kinds if there is no index. It may miss a new one.
func (l *InstanceController) kindsIn(cluster logicalcluster.Name) []*servedKind {
	if collections, loaded := l.config.Index.Cached(cluster); loaded {
		return l.kindsOf(collections)
	}
	return l.allKinds()
}

// confirmedKindsIn is kindsIn that misses none.
func (l *InstanceController) confirmedKindsIn(ctx context.Context, cluster logicalcluster.Name) ([]*servedKind, error) {
	if l.config.Index == nil {
		return l.allKinds(), nil
	}
	collections, err := l.config.Index.Collections(ctx, cluster)
	return l.kindsOf(collections), err
}

func (l *InstanceController) kindsOf(collections []protection.Collection) (kinds []*servedKind) {
	for _, collection := range collections {
		if kind := l.kind(collection.Export); kind != nil {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// waitingFor returns the instances that can only go after this one: its parent, and those that it reads.
func (l *InstanceController) waitingFor(instance *unstructured.Unstructured) (keys []v1alpha1.InstanceKey) {
	cluster, uid := protection.ParentOf(instance)
	for _, kind := range l.kindsIn(cluster) {
		if parent, ok := kind.index.find(uid); ok {
			keys = append(keys, parent)
		}
	}
	for _, kind := range l.kindsIn(logicalcluster.From(instance)) {
		program, _ := kind.current()
		keys = append(keys, protection.ReadBy(instance, kind.export, program.Resource())...)
	}
	return keys
}

// goAfter reads the instances of waitingFor.
func (l *InstanceController) goAfter(ctx context.Context, instance *unstructured.Unstructured) (after []*unstructured.Unstructured) {
	for _, key := range l.waitingFor(instance) {
		kind := l.kind(key.Export)
		if kind == nil {
			continue
		}
		_, instances := kind.current()
		if found, err := instances.Get(ctx, key); err == nil {
			after = append(after, found)
		}
	}
	return after
}

// userDeleted enqueues the instances that may have waited for a deleted one.
func (l *InstanceController) userDeleted(user *unstructured.Unstructured) {
	for _, key := range l.waitingFor(user) {
		l.enqueue(key, event)
	}
}
