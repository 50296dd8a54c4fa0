package blueprint

import (
	"context"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

// Program implements footprint.Blueprint.
func (w *write) Program() *engine.Program {
	if w.compiled == nil {
		return nil
	}
	return w.compiled.Program
}

// Rollbacks implements footprint.Blueprint.
func (w *write) Rollbacks(ctx context.Context, stored *v1alpha1.ResourceGraphDefinition) (all []v1alpha1.GraphRevisionSpec, _ error) {
	revisions, err := w.Revisions.List(ctx, w.key)
	for _, revision := range revisions {
		spec := revision.Spec
		spec.Graph.Schema = rollback.Schema(stored.Spec.Schema, spec.Graph.Schema, w.Compiler.Limits)
		all = append(all, spec)
	}
	return all, err
}
