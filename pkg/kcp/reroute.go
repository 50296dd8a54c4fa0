package kcp

import (
	"context"

	"go.opendefense.cloud/krop/pkg/engine"
)

// EnsureRoute updates how kcp reaches krop for the program's export, as Publish does. The export keeps its schema and its claims, and
// one that is absent stays so.
func (c *Client) EnsureRoute(ctx context.Context, program *engine.Program) error {
	p, err := c.publicationOf(program)
	if err != nil {
		return err
	}
	export, err := p.existing(ctx)
	if err != nil || sliceKindOf(export) == (sliceKind{}) || export.DeletionTimestamp != nil {
		return err
	}
	if p.on, err = p.version(ctx); err != nil {
		return err
	}
	for _, claim := range export.Spec.PermissionClaims {
		p.claims = append(p.claims, kropClaim(claim))
	}
	_, err = p.ensureRoutedExport(ctx, export, schemasOf(export))
	return err
}
