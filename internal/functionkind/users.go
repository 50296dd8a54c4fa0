package functionkind

import (
	"context"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Users finds what still needs a Function.
type Users struct {
	Blueprints, Revisions *registry.Records
}

// of describes the blueprints and revisions that name a Function. Blueprints are read first, since revisions are made from them.
func (u Users) of(ctx context.Context, key v1alpha1.FunctionKey) ([]string, error) {
	blueprints, err := naming(ctx, u.Blueprints, key, "blueprint", func(b *v1alpha1.ResourceGraphDefinition) *v1alpha1.ResourceGraphDefinitionSpec { return &b.Spec })
	if err != nil {
		return nil, err
	}
	revisions, err := naming(ctx, u.Revisions, key, "revision", func(r *v1alpha1.GraphRevision) *v1alpha1.ResourceGraphDefinitionSpec { return &r.Spec.Graph })
	return append(blueprints, revisions...), err
}

func naming[T any](ctx context.Context, records *registry.Records, key v1alpha1.FunctionKey, what string, specOf func(*T) *v1alpha1.ResourceGraphDefinitionSpec) (users []string, _ error) {
	stored, err := records.ListIn(ctx, key.Cluster)
	if err != nil {
		return nil, err
	}
	for i := range stored {
		typed, err := decode[T](&stored[i])
		if err != nil {
			return nil, err
		}
		if slices.Contains(specOf(typed).Pipeline.Functions(), key.Name) {
			users = append(users, fmt.Sprintf("%s %q", what, stored[i].GetName()))
		}
	}
	return users, nil
}
