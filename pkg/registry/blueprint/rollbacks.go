package blueprint

import (
	"context"

	"go.opendefense.cloud/krop/internal/api/rollback"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// rollbacks implements footprint.Rollbacks.
func (w *write) rollbacks(ctx context.Context, stored *v1alpha1.ResourceGraphDefinition) (graphs []v1alpha1.ResourceGraphDefinitionSpec, _ error) {
	revisions, err := w.Revisions.List(ctx, w.key)
	for _, revision := range revisions {
		graph := revision.Spec.Graph
		graph.Schema = rollback.Schema(stored.Spec.Schema, graph.Schema, w.Compiler.Limits)
		graphs = append(graphs, graph)
	}
	return graphs, err
}
