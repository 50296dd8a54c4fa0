package hosts

import (
	"context"
	"encoding/json"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// admitMove takes a request of krop move out of an update, and has it answered once all other checks have passed. The update may
// change nothing else. So a Host that is composed from a consumer's values can't ask for a move: its hash would change too.
func (a admission) admitMove(w *kinds.Write[v1alpha1.Host], text string) error {
	var request wire.MoveRequest
	unstructured.RemoveNestedField(w.Raw.Object, "metadata", "annotations", v1alpha1.AnnotationMove)
	if json.Unmarshal([]byte(text), &request) != nil || !request.Cluster.IsValid() ||
		w.ChangesSpec() || !maps.Equal(w.Raw.GetAnnotations(), w.Old.GetAnnotations()) {
		return apierrors.NewBadRequest("the annotation " + v1alpha1.AnnotationMove + " is only for the command krop move")
	}
	w.Raw.SetManagedFields(w.Old.GetManagedFields())
	w.Finish = func(ctx context.Context, stored runtime.Object, err error) (runtime.Object, error) {
		if err != nil {
			return nil, err
		}
		budget.ReleaseCPUSlot(ctx)
		result, err := a.Mover.Begin(ctx, w.Object, request, w.DryRun)
		if err != nil {
			return nil, err
		}
		encoded, err := json.Marshal(result)
		answer := registry.AsObject(stored).DeepCopy()
		v1alpha1.Annotate(answer, v1alpha1.AnnotationMove, string(encoded))
		return answer, err
	}
	return nil
}

// isLeaving says whether an instance that moves still has children on a Host.
func isLeaving(instance *unstructured.Unstructured, host string) bool {
	composition, _ := engine.CompositionOf(instance) // krop has written it
	return composition.Move != nil && composition.Move.From == host
}
