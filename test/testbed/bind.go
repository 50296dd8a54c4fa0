package testbed

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Bind runs krop bind for the export of one of Provider's blueprints. It first waits until that is published: kcp forbids binding an
// export that it doesn't know yet.
func (b *Bed) Bind(ctx context.Context, consumer User, blueprint, export string) error {
	if _, err := b.Kubectl(Provider).Run(ctx, "wait", "--for=condition=Ready", "rgd/"+blueprint, "--timeout=2m"); err != nil {
		return err
	}
	_, err := b.Kubectl(consumer).Run(ctx, "krop", "bind", Provider.Workspace()+":"+export, "--timeout=2m")
	return err
}

// AwaitBound waits until kcp serves the API groups of a user's binding. The phase Bound is not enough: kcp routes requests by a
// cache of bindings, and answers 404 until that has caught up.
func (b *Bed) AwaitBound(ctx context.Context, user User, name string) error {
	groups := sets.New[string]()
	err := b.Await(ctx, user, bindings, name, func(binding *unstructured.Unstructured) error {
		resources, _, err := unstructured.NestedSlice(binding.Object, "status", "boundResources")
		if err != nil {
			return err
		}
		for _, entry := range resources {
			resource, _ := entry.(map[string]any)
			if group, _ := resource["group"].(string); group != "" {
				groups.Insert(group)
			}
		}
		return phaseIs("Bound")(binding)
	})
	if err != nil {
		return err
	}
	for group := range groups {
		if err := b.awaitPath(ctx, user, "/apis/"+group); err != nil {
			return err
		}
	}
	return nil
}

// ShowExports lets consumers read a provider's exports, for krop catalog and dry runs of krop bind.
func (b *Bed) ShowExports(ctx context.Context, provider User, consumers ...User) error {
	for _, consumer := range consumers {
		if err := b.applySetup(ctx, provider, provider.Workspace(), "read-exports.yaml", consumer); err != nil {
			return err
		}
	}
	return nil
}
