package compose

import (
	"cmp"
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/composing/nameguard"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// mayBeManaged says whether deleting the row's child may delete an external object of another consumer. The program may lack its node.
func (r remover) mayBeManaged(row v1alpha1.ComposedResource) bool {
	resource := row.Key().GroupResource
	if row.Target == v1alpha1.TargetConsumer || row.Nested || !engine.IsCustom(resource.Group) {
		return false
	}
	node := r.request.Program.NodeOf(row.ID, resource)
	return node == nil || node.Managed
}

// spareExternal keeps an external object for the other consumers that have it. It updates the preconditions if it changes the child.
func (r remover) spareExternal(ctx context.Context, row v1alpha1.ComposedResource, found located, only *metav1.Preconditions) error {
	if !r.mayBeManaged(row) {
		return nil
	}
	spared, err := cmp.Or(r.holders, &nameguard.Holders{}).On(row.Target).Spare(ctx, found.at, found.child, found.live)
	if err == nil && only.ResourceVersion != nil {
		only.ResourceVersion = new(spared.GetResourceVersion())
	}
	return err
}
