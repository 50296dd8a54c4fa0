package footprint

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// AdmitStatus is Admit for krop's own write of a status. Only the author's fields need room, and only in a context from room.Ask. It fails
// with budget.Refusal.
func (w *Write) AdmitStatus(ctx context.Context, object, old *unstructured.Unstructured) error {
	if w.budget == nil {
		return nil
	}
	before, after := authorsFields(old), authorsFields(object)
	if reflect.DeepEqual(before.Object, after.Object) {
		return nil
	}
	err := w.admit(ctx, object, func() (change, error) {
		textBefore, errBefore := json.Marshal(before.Object)
		textAfter, errAfter := json.Marshal(after.Object)
		return change{growth: estimate(textAfter) - estimate(textBefore), changesSpec: true}, errors.Join(errBefore, errAfter)
	})
	switch {
	case errors.Is(err, errFull):
		return budget.Refusal(errFull.Error() + ". " + advice)
	case errors.Is(err, errMemoryShort), errors.Is(err, errLoading):
		return budget.Refusal(err.Error())
	default:
		return err
	}
}

// authorsFields shares their values with the instance.
func authorsFields(instance *unstructured.Unstructured) unstructured.Unstructured {
	found, _, _ := unstructured.NestedFieldNoCopy(instance.Object, "status")
	status, _ := found.(map[string]any)
	fields := unstructured.Unstructured{Object: maps.Clone(status)}
	for _, own := range []string{"composition", "conditions", v1alpha1.FieldBlockedBy, v1alpha1.FieldObservedGeneration} {
		delete(fields.Object, own)
	}
	return fields
}
