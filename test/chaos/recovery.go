package main

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// holdOf returns the token of an instance that is held after a restore, and fails for any other.
func (c *client) holdOf(ctx context.Context, path string) (string, error) {
	a := c.get(ctx, path)
	if a.err != nil {
		return "", a.err
	}
	token, _, _ := unstructured.NestedString(a.object.Object, "status", "composition", "hold")
	if token == "" {
		return "", fmt.Errorf("it is not held: %v", conditionsOf(a.object))
	}
	return token, nil
}

// confirmsRestore waits until instances are held, and has their consumers choose the restored state.
func (r *run) confirmsRestore(these ...key) step {
	return r.forAll(these, func(ctx context.Context, c *consumer, k key) error {
		token, err := c.holdOf(ctx, k.path(firstVersion))
		if err != nil {
			return err
		}
		return until(ctx, patience, func(ctx context.Context) error {
			return c.annotate(ctx, k, v1alpha1.AnnotationConfirmRestore, token).err
		})
	})
}

// confirmTakeBack ends the hold of an instance that has found the children of an earlier one of its name. Any other hold stays a fault.
func (c *consumer) confirmTakeBack(ctx context.Context, s *survey, instance *unstructured.Unstructured) error {
	token, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "hold")
	if token == "" || !s.mayBlock(instance) {
		return nil
	}
	return c.annotate(ctx, key{instance.GetNamespace(), instance.GetName()}, v1alpha1.AnnotationConfirmRestore, token).err
}
