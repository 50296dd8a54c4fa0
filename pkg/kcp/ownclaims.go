package kcp

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// operationKinds knows what the Operations of blueprints do.
type operationKinds interface {
	// ConsumerKinds are the kinds that the Operations for a program's blueprint use in consumers' workspaces.
	ConsumerKinds(ctx context.Context, program *engine.Program) ([]schema.GroupKind, error)
}

// SetOperations makes exports ask for all objects of the kinds that Operations use. Call it before the first Publish.
func (c *Client) SetOperations(operations operationKinds) { c.operations = operations }

func (c *Client) offerOf(ctx context.Context, program *engine.Program, claims []v1alpha1.PermissionClaim) (offer claimscope.Offer, err error) {
	var operated []schema.GroupKind
	if c.operations != nil {
		if operated, err = c.operations.ConsumerKinds(ctx, program); err != nil {
			return offer, fmt.Errorf("reading the blueprint's Operations: %w", err)
		}
	}
	return claimscope.OfferOf(program, claims, operated), nil
}
