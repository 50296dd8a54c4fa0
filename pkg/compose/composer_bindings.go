package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// bindingsFor reads the consumer's bindings, unless none of the rows needs an owner.
func (c *Composer) bindingsFor(ctx context.Context, request Request, rows []v1alpha1.ComposedResource) presentBindings {
	if !slices.ContainsFunc(rows, request.goesWithBinding) {
		return presentBindings{}
	}
	return c.readBindings(ctx, request)
}

func (c *Composer) readBindings(ctx context.Context, request Request) presentBindings {
	if c.consumers == nil {
		return presentBindings{}
	}
	owners, err := c.consumers.Owners(ctx, request.Program.Export, request.Consumer)
	return presentBindings{owners: owners, areKnown: err == nil, err: err}
}

// followBindings updates the owners of an instance's children, and nothing else.
func (c *Composer) followBindings(ctx context.Context, request Request, inventory []v1alpha1.ComposedResource) error {
	rows := slices.DeleteFunc(named(inventory), func(row v1alpha1.ComposedResource) bool { return !request.goesWithBinding(row) })
	present := c.bindingsFor(ctx, request, rows)
	if !present.areKnown {
		return present.err
	}
	return c.editAll(ctx, request, rows, func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		return request.withOwners(row, live, present)
	})
}

// confirmNewOwners reads the bindings again before they become the owners of an existing child that has none. kcp takes a binding off
// its children when it is deleted with --cascade=orphan. That looks like drift, and if krop put the owner back, kcp would delete the
// child. The read has to follow that of live, whose resourceVersion the write is bound to.
func (c *Composer) confirmNewOwners(ctx context.Context, request Request, live, next *unstructured.Unstructured) error {
	wanted := bindingsOf(next)
	if len(wanted) == 0 || len(bindingsOf(live)) > 0 {
		return nil
	}
	return c.consumers.ConfirmOwners(ctx, request.Program.Export, request.Consumer, wanted)
}
