package plane

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// withEmptied is for an apply that was refused for an object which desired has without any field, such as spec: {}. Server-side apply
// leaves a null when it removes the last field of one. It returns a copy of live without the manager's fields in those objects; nil if
// the refusal is about none.
func withEmptied(live, desired *unstructured.Unstructured, refusal error, manager string) *unstructured.Unstructured {
	var wanted *unstructured.Unstructured
	for _, cause := range invalidFields(refusal) {
		steps := strings.Split(cause.Field, ".")
		if !isEmptyObject(desired, steps) || isEmptyObject(live, steps) {
			continue
		}
		if wanted == nil {
			wanted = live.DeepCopy()
		}
		if unstructured.SetNestedMap(wanted.Object, map[string]any{}, steps...) != nil {
			return nil
		}
	}
	if wanted == nil {
		return nil
	}
	own, others, err := managedfields.Split(live.GetManagedFields(), manager)
	if err != nil {
		return nil
	}
	out := live.DeepCopy()
	managedfields.Prune(out, wanted, own, others)
	return out
}

func isEmptyObject(in *unstructured.Unstructured, steps []string) bool {
	value, _, _ := unstructured.NestedFieldNoCopy(in.Object, steps...)
	fields, isObject := value.(map[string]any)
	return isObject && len(fields) == 0
}
