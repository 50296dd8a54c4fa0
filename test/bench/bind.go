package main

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/test/testbed"
)

var apiExports = apiBindings.GroupVersion().WithResource("apiexports")

// offer applies a blueprint that has the name of its resource, and binds it for consumers.
func (b *bench) offer(ctx context.Context, provider testbed.User, manifest string, resource schema.GroupVersionResource, consumers ...testbed.User) error {
	if err := b.bed.Apply(ctx, provider, manifest); err != nil {
		return err
	}
	if err := b.awaitCondition(ctx, provider, blueprint, resource.Resource, "Ready"); err != nil {
		return err
	}
	for _, consumer := range consumers {
		if err := b.bind(ctx, provider, consumer, resource); err != nil {
			return fmt.Errorf("binding of %s to %s: %w", consumer, resource.Resource, err)
		}
	}
	return nil
}

func (b *bench) awaitCondition(ctx context.Context, user testbed.User, resource schema.GroupVersionResource, name, condition string) error {
	return b.bed.Await(ctx, user, resource, name, func(object *unstructured.Unstructured) error { return testbed.ConditionIs(object, condition, "True") })
}

// bind accepts all claims of an export, as kcp's administrator, and returns when the consumer's workspace serves the kind.
func (b *bench) bind(ctx context.Context, provider, consumer testbed.User, resource schema.GroupVersionResource) error {
	exports, err := b.administrator(provider.Workspace())
	if err != nil {
		return err
	}
	export, err := exports.Resource(apiExports).Get(ctx, resource.GroupResource().String(), metav1.GetOptions{})
	if err != nil {
		return err
	}
	claims, _, err := unstructured.NestedSlice(export.Object, "spec", "permissionClaims")
	if err != nil {
		return err
	}
	for _, claim := range claims {
		if fields, is := claim.(map[string]any); is {
			fields["state"], fields["selector"] = "Accepted", map[string]any{"matchAll": true}
		}
	}
	binding := object(apiBindings.GroupVersion().String(), "APIBinding", resource.Resource, "spec", map[string]any{
		"reference":        map[string]any{"export": map[string]any{"path": provider.Workspace(), "name": export.GetName()}},
		"permissionClaims": claims,
	})
	binding.SetNamespace("")
	own, err := b.administrator(consumer.Workspace())
	if err != nil {
		return err
	}
	err = onceServed(func() error {
		_, err := own.Resource(apiBindings).Create(ctx, binding, metav1.CreateOptions{})
		return err
	})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return onceServed(func() error {
		_, err := own.Resource(resource).Namespace(namespace).List(ctx, metav1.ListOptions{Limit: 1})
		return err
	})
}

// onceServed repeats a request that a new workspace or binding doesn't serve yet.
func onceServed(request func() error) error { return retry.OnError(untilServed, notServedYet, request) }
