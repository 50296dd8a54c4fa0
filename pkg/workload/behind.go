package workload

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/workload/release"
)

// Behind returns the workloads of some resources that stand behind a live child of an instance: the child itself, those that it has
// installed as a release, or those that it controls in its namespace, as an operator's object does.
func Behind(ctx context.Context, at Reader, of v1alpha1.InstanceKey, child Live, resources ...schema.GroupVersionResource) (all []*unstructured.Unstructured, _ error) {
	if slices.ContainsFunc(resources, func(r schema.GroupVersionResource) bool { return r.GroupResource() == child.Key.GroupResource }) {
		return []*unstructured.Unstructured{child.Object}, nil
	}
	list := func(resource schema.GroupVersionResource) ([]*unstructured.Unstructured, error) {
		return controlledBy(ctx, at, child.Object, resource)
	}
	if r, isRelease := release.Of(of, child.Key, child.Object); isRelease {
		list = func(resource schema.GroupVersionResource) ([]*unstructured.Unstructured, error) {
			return r.List(ctx, at, resource)
		}
	}
	for _, resource := range resources {
		found, err := list(resource)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// Live is a child as it was read.
type Live struct {
	Key    v1alpha1.ObjectKey
	Object *unstructured.Unstructured
}

// controlledBy also follows the objects in between.
func controlledBy(ctx context.Context, at Reader, child *unstructured.Unstructured, resource schema.GroupVersionResource) (found []*unstructured.Unstructured, err error) {
	c, hasPods := ChildOf(child)
	if !hasPods {
		return nil, nil
	}
	owners := ownersAround(c)
	err = c.scope().each(ctx, at, resource, func(object *unstructured.Unstructured) error {
		chain, err := owners.chain(ctx, at, linkOf(object), c)
		if chain != nil {
			found = append(found, object)
		}
		return err
	})
	return found, err
}
