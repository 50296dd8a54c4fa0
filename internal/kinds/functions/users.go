package functions

import (
	"context"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Users finds what still needs a Function.
type Users struct {
	Blueprints, Revisions, Operations *registry.Records
}

// of describes the blueprints, revisions and Operations that name a Function. Blueprints are read first, since revisions are made from them.
func (u Users) of(ctx context.Context, key kinds.Key) ([]string, error) {
	blueprints, err := naming(ctx, u.Blueprints, key, "blueprint", func(b *v1alpha1.ResourceGraphDefinition) []string { return b.Spec.Pipeline.Functions() })
	if err != nil {
		return nil, err
	}
	revisions, err := naming(ctx, u.Revisions, key, "revision", func(r *v1alpha1.GraphRevision) []string { return r.Spec.Graph.Pipeline.Functions() })
	if err != nil {
		return nil, err
	}
	operations, err := naming(ctx, u.Operations, key, "operation", calledBy)
	return slices.Concat(blueprints, revisions, operations), err
}

// calledBy is empty for an Operation that is being deleted: it calls nothing any more.
func calledBy(operation *v1alpha1.Operation) (functions []string) {
	if operation.DeletionTimestamp != nil {
		return nil
	}
	for _, step := range operation.Spec.Steps {
		functions = append(functions, step.Function)
	}
	return functions
}

func naming[T any](ctx context.Context, records *registry.Records, key kinds.Key, what string, functionsOf func(*T) []string) (users []string, _ error) {
	stored, err := records.ListIn(ctx, key.Cluster)
	if err != nil {
		return nil, err
	}
	for i := range stored {
		typed, err := v1alpha1.Decode[T](&stored[i])
		if err != nil {
			return nil, err
		}
		if slices.Contains(functionsOf(typed), key.Name) {
			users = append(users, fmt.Sprintf("%s %q", what, stored[i].GetName()))
		}
	}
	return users, nil
}
