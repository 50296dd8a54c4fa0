package kind

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// CheckSize rejects an object that is larger than the limit, or has too many values, as the result of a patch may have. Status and
// managedFields don't count, since its author doesn't write them; with them, it must still fit into etcd.
func CheckSize(limits budget.Limits, bound *budget.Bound, object *unstructured.Unstructured) error {
	all := engine.JSONSize(object.Object)
	owners, _, _ := unstructured.NestedFieldNoCopy(object.Object, "metadata", "managedFields")
	if err := limits.Check(bound, all-engine.JSONSize(object.Object["status"])-engine.JSONSize(owners)); err != nil {
		return err
	}
	if err := limits.Check(budget.Values, values(object.Object)-values(object.Object["status"])-values(owners)); err != nil {
		return err
	}
	return limits.Check(budget.StoredBytes, all)
}

// values is the number of fields, elements and empty containers, as they are counted in the body of a request.
func values(value any) (count int) {
	switch v := value.(type) {
	case map[string]any:
		count = max(1, len(v))
		for _, element := range v {
			count += values(element)
		}
	case []any:
		count = max(1, len(v))
		for _, element := range v {
			count += values(element)
		}
	}
	return count
}
