package owners

import (
	"context"
	"errors"
	"fmt"
	"path"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// Propagate passes the deletion of an instance on to what it owns, apart from its children. It has to succeed before krop's finalizer is
// removed, and returns the names of the objects that the instance still has to wait for. reachable says that the consumer's workspace is.
func (c *Collector) Propagate(ctx context.Context, key v1alpha1.InstanceKey, instance *unstructured.Unstructured, reachable bool) (map[types.UID]string, error) {
	policy := policyOf(instance)
	left, err := c.propagateToInstances(ctx, ownerOf(instance), policy)
	if err != nil || !reachable || policy == metav1.DeletePropagationBackground { // that is for the sweep
		return nil, err
	}
	others, err := c.propagateToClaimed(ctx, key, sets.New(instance.GetUID()), policy)
	blockers := map[types.UID]string{}
	for _, each := range append(left, others...) {
		reference := referenceTo(instance.GetUID(), each)
		blocks := reference != nil && reference.BlockOwnerDeletion != nil && *reference.BlockOwnerDeletion
		if blocks && !c.graph.isAbove(each.GetUID(), instance.GetUID()) { // in a cycle, all would wait
			blockers[each.GetUID()] = each.kind + " " + path.Join(each.GetNamespace(), each.GetName())
		}
	}
	return blockers, err
}

// ownedObject is an instance or an object of a claimed kind.
type ownedObject struct {
	metav1.Object
	kind string
}

// parentOf is the instance that an object says it is a child of. That one deletes it in its own order, and by its own policies.
func parentOf(object metav1.Object) types.UID {
	return types.UID(object.GetLabels()[v1alpha1.LabelInstanceUID])
}

// propagateToInstances stores the deletion in the owned instances, and returns them.
func (c *Collector) propagateToInstances(ctx context.Context, deleted owner, policy metav1.DeletionPropagation) (left []ownedObject, err error) {
	if !deleted.passesOn(policy) {
		return nil, nil
	}
	keys, err := c.ownedInstances(ctx, deleted)
	if err != nil {
		return nil, fmt.Errorf("finding owned instances: %w", err)
	}
	for key := range keys {
		served := c.config.Catalog.Storage(key.Export)
		if served == nil {
			continue
		}
		stored, err := served.Records.EditMetadata(ctx, key, func(instance *unstructured.Unstructured) {
			if parentOf(instance) != deleted.uid {
				record(instance, deletedOwners{deleted.uid: policy})
			}
		})
		if err != nil {
			return nil, fmt.Errorf("updating an owned instance: %w", err)
		}
		if stored != nil && parentOf(stored) != deleted.uid {
			left = append(left, ownedObject{stored, stored.GetKind()})
		}
	}
	return left, nil
}

// ownedInstances asks the graph, and etcd for the kinds that the graph doesn't know yet.
func (c *Collector) ownedInstances(ctx context.Context, by owner) (keys sets.Set[v1alpha1.InstanceKey], err error) {
	keys = sets.New[v1alpha1.InstanceKey]()
	kinds, err := c.config.Catalog.StorageIn(ctx, by.cluster)
	for _, served := range kinds {
		if _, listed := c.listed.Load(served.Export); listed {
			continue
		}
		instances, failure := served.Records.ListIn(etcd.WithoutCache(ctx), by.cluster)
		for i := range instances {
			if key := registry.KeyOf(served.Export, &instances[i]); by.mayOwn(key) && referenceTo(by.uid, &instances[i]) != nil {
				keys.Insert(key)
			}
		}
		err = errors.Join(err, failure)
	}
	for _, each := range c.graph.dependents(by) {
		keys.Insert(each.key)
	}
	return keys, err
}

// Owned returns the stored instances that name this one as an owner.
func (c *Collector) Owned(instance *unstructured.Unstructured) (uids []types.UID) {
	for _, each := range c.graph.dependents(ownerOf(instance)) {
		if each.uid != "" {
			uids = append(uids, each.uid)
		}
	}
	return uids
}

// Gone is called with the last version of an instance that is gone.
func (c *Collector) Gone(key v1alpha1.InstanceKey, instance *unstructured.Unstructured) {
	c.noteGone(key, instance)
	if instance.GetDeletionTimestamp() == nil || instance.GetAnnotations()[v1alpha1.AnnotationForceDelete] != "" {
		return // no user has asked for it
	}
	policy := policyOf(instance)
	c.saw(sighting{owner: ownerOf(instance), policy: policy}) // for references that were added after Propagate
	if policy == metav1.DeletePropagationBackground && c.config.IsOurs(key.Cluster) {
		c.sweeps.add(key, instance.GetUID())
	}
}
