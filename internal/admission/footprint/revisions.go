package footprint

import (
	"context"
	"encoding/json"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// maxRevisions bounds the revisions that a blueprint can reach without room. krop keeps 14 that no instance has, so the others are for
// instances that stay behind.
const maxRevisions = 20

// Rollbacks returns the graph that a rollback would give a blueprint, for each of its stored revisions.
type Rollbacks func(ctx context.Context, stored *v1alpha1.ResourceGraphDefinition) ([]v1alpha1.ResourceGraphDefinitionSpec, error)

type rollbacksKey struct{}

// WithRollbacks returns the context for an update of a blueprint. Without it, each new revision needs room.
func WithRollbacks(ctx context.Context, find Rollbacks) context.Context {
	return context.WithValue(ctx, rollbacksKey{}, find)
}

// changeOfGraph is the growth of a blueprint beyond the largest graph that it can go back to. So a repair needs no room.
func changeOfGraph(ctx context.Context, object, old *unstructured.Unstructured) (change, error) {
	needsRoom := change{addsContent: true}
	find, _ := ctx.Value(rollbacksKey{}).(Rollbacks)
	before, errBefore := ownkind.Decode[v1alpha1.ResourceGraphDefinition](old)
	after, errAfter := ownkind.Decode[v1alpha1.ResourceGraphDefinition](object)
	if find == nil || errBefore != nil || errAfter != nil {
		return needsRoom, nil
	}
	graphs, err := find(ctx, before)
	if err != nil || len(graphs) >= maxRevisions {
		return needsRoom, err
	}
	largest := sizeOfSpec(before.Spec)
	for _, graph := range graphs {
		largest = max(largest, sizeOfSpec(graph))
	}
	// kubectl's copy and managedFields grow with the spec.
	size := sizeOfSpec(after.Spec)
	metadata := sizeOfMetadata(object) - max(sizeOfMetadata(old), 2*size)
	ofGraph := max(0, size-largest)
	return change{growth: ofGraph + max(0, metadata), ofGraph: ofGraph, changesSpec: true}, nil
}

func sizeOfSpec(spec v1alpha1.ResourceGraphDefinitionSpec) int64 {
	text, _ := json.Marshal(engine.GraphOf(spec)) // it was JSON before
	return estimate(text) + ofExpressions(text)
}

func sizeOfMetadata(object *unstructured.Unstructured) int64 {
	text, _ := json.Marshal(object.Object["metadata"]) // it was JSON before
	return estimate(text)
}
