package plane

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// dryRunDrop completes the answer to a dry run of an apply. It removes the fields that the real one would remove after ownByApply,
// and asks the API server again, which puts defaults back and rejects the loss of an immutable field.
func (s *server) dryRunDrop(ctx context.Context, at Object, desired, live, answer *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	own, others, err := managedfields.Split(live.GetManagedFields(), options.FieldManager)
	if err != nil {
		return nil, err
	}
	pruned := answer.DeepCopy()
	managedfields.Prune(pruned, desired, own, others)
	if reflect.DeepEqual(pruned.Object, answer.Object) {
		return answer, nil
	}
	return s.Update(ctx, at.GVR, under(pruned, live), options)
}
