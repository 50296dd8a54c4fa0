package owners

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// propagateToClaimed passes the deletion of some instances of one namespace on to objects of claimed kinds. It returns those that are
// being deleted.
func (c *Collector) propagateToClaimed(ctx context.Context, in v1alpha1.InstanceKey, deleted sets.Set[types.UID], policy metav1.DeletionPropagation) (going []ownedObject, err error) {
	kinds, known := c.writable(in)
	if !known {
		return nil, plane.ErrIncomplete
	}
	for _, kind := range kinds {
		p := propagation{kind: kind, namespace: in.Namespace, deleted: deleted, policy: policy}
		if failure := c.propagateToKind(ctx, in, &p); failure != nil && !plane.IsNotServed(failure) {
			err = errors.Join(err, fmt.Errorf("owned %s: %w", kind.gvr.GroupResource(), failure))
		}
		going = append(going, p.going...)
	}
	return going, err
}

func (c *Collector) propagateToKind(ctx context.Context, in v1alpha1.InstanceKey, p *propagation) (err error) {
	if p.objects, err = c.objects(ctx, in.Export, in.Cluster, p.kind.gvr); err != nil {
		return err
	}
	if p.policy == metav1.DeletePropagationBackground { // kcp deletes what is missed
		p.selector = "!" + v1alpha1.LabelInstanceUID // children may be most objects, and their instances would create them again
		return p.run(ctx)
	}
	at, err := c.config.Planes.For(ctx, v1alpha1.TargetConsumer, in.Export, in.Cluster)
	if err != nil {
		return err
	}
	return kcp.WhileShown(ctx, at, p.kind.gvr.GroupResource(), func() error { return p.run(ctx) })
}

// propagation is one look at all objects of a kind.
type propagation struct {
	kind      claimed
	objects   metadata.Getter
	namespace string
	deleted   sets.Set[types.UID]
	policy    metav1.DeletionPropagation
	selector  string

	going []ownedObject
}

// run goes on after an object that can't be changed, and returns the last such error.
func (p *propagation) run(ctx context.Context) error {
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return plane.CompleteList(p.objects.Namespace(p.namespace).List(ctx, options))
	})
	var failure error
	err := pages.EachListItemWithAlloc(ctx, metav1.ListOptions{LabelSelector: p.selector}, func(item runtime.Object) error {
		if err := p.handle(ctx, item.(*metav1.PartialObjectMetadata)); err != nil && !plane.IsGone(err) {
			failure = err
		}
		return nil
	})
	return errors.Join(err, failure)
}

func (p *propagation) handle(ctx context.Context, object *metav1.PartialObjectMetadata) error {
	others := slices.DeleteFunc(slices.Clone(object.OwnerReferences), func(reference metav1.OwnerReference) bool { return p.deleted.Has(reference.UID) })
	switch {
	case len(others) == len(object.OwnerReferences), p.deleted.Has(parentOf(object)) && p.policy != metav1.DeletePropagationOrphan:
		return nil
	case len(others) > 0, p.policy == metav1.DeletePropagationOrphan:
		return p.setOwners(ctx, object, others)
	}
	if p.going = append(p.going, ownedObject{object, p.kind.kind.Kind}); object.DeletionTimestamp != nil {
		return nil
	}
	return deleteDependent(ctx, p.objects, object, p.policy)
}

func (p *propagation) setOwners(ctx context.Context, object *metav1.PartialObjectMetadata, owners []metav1.OwnerReference) error {
	type changed struct {
		ResourceVersion string                  `json:"resourceVersion"`
		Owners          []metav1.OwnerReference `json:"ownerReferences"`
	}
	patch, err := json.Marshal(map[string]changed{"metadata": {object.ResourceVersion, owners}})
	if err == nil {
		_, err = p.objects.Namespace(object.Namespace).Patch(ctx, object.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	}
	return err
}
