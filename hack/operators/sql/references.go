package sql

import (
	"context"
	"fmt"

	"github.com/crossplane/crossplane-runtime/v2/pkg/reference"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ResolveReferences fills in the external names of a Grant's database and user.
func (m *legacy[K]) ResolveReferences(ctx context.Context, host client.Reader) error {
	resolver, p := reference.NewAPIResolver(host, m), &m.Spec.ForProvider
	found, err := resolver.Resolve(ctx, reference.ResolutionRequest{
		CurrentValue: p.Database, Reference: p.DatabaseRef, Selector: p.DatabaseSelector,
		To: reference.To{Managed: &legacy[database]{}, List: &list[*legacy[database]]{}}, Extract: reference.ExternalName(),
	})
	if err != nil {
		return fmt.Errorf("spec.forProvider.database: %w", err)
	}
	p.Database, p.DatabaseRef = found.ResolvedValue, found.ResolvedReference
	found, err = resolver.Resolve(ctx, reference.ResolutionRequest{
		CurrentValue: p.User, Reference: p.UserRef, Selector: p.UserSelector,
		To: reference.To{Managed: &legacy[user]{}, List: &list[*legacy[user]]{}}, Extract: reference.ExternalName(),
	})
	if err != nil {
		return fmt.Errorf("spec.forProvider.user: %w", err)
	}
	p.User, p.UserRef = found.ResolvedValue, found.ResolvedReference
	return nil
}

// ResolveReferences fills in the external names of a Grant's database and user.
func (m *namespaced[K]) ResolveReferences(ctx context.Context, host client.Reader) error {
	resolver, p := reference.NewAPINamespacedResolver(host, m), &m.Spec.ForProvider
	found, err := resolver.Resolve(ctx, reference.NamespacedResolutionRequest{
		CurrentValue: p.Database, Reference: p.DatabaseRef, Selector: p.DatabaseSelector, Namespace: m.Namespace,
		To: reference.To{Managed: &namespaced[database]{}, List: &list[*namespaced[database]]{}}, Extract: reference.ExternalName(),
	})
	if err != nil {
		return fmt.Errorf("spec.forProvider.database: %w", err)
	}
	p.Database, p.DatabaseRef = found.ResolvedValue, found.ResolvedReference
	found, err = resolver.Resolve(ctx, reference.NamespacedResolutionRequest{
		CurrentValue: p.User, Reference: p.UserRef, Selector: p.UserSelector, Namespace: m.Namespace,
		To: reference.To{Managed: &namespaced[user]{}, List: &list[*namespaced[user]]{}}, Extract: reference.ExternalName(),
	})
	if err != nil {
		return fmt.Errorf("spec.forProvider.user: %w", err)
	}
	p.User, p.UserRef = found.ResolvedValue, found.ResolvedReference
	return nil
}
