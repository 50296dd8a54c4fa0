package engine

import (
	"reflect"

	"k8s.io/apimachinery/pkg/api/resource"
)

// quantityFields hold resource quantities, which API servers rewrite: "1000m" becomes "1".
var quantityFields = map[string]bool{
	"requests": true, "limits": true, "hard": true, "capacity": true, "overhead": true, "sizeLimit": true,
}

func mapHolds(desired, live map[string]any, quantities bool) bool {
	for key, value := range desired {
		if !holds(value, live[key], quantities || quantityFields[key]) {
			return false
		}
	}
	return true
}

func listHolds(desired, live []any, quantities bool) bool {
	if len(desired) != len(live) {
		return false
	}
	for i := range desired {
		if !holds(desired[i], live[i], quantities) {
			return false
		}
	}
	return true
}

// holds says whether live has everything that desired says.
func holds(desired, live any, quantities bool) bool {
	switch want := desired.(type) {
	case nil:
		return isEmpty(live)
	case map[string]any:
		have, ok := live.(map[string]any)
		return (ok || len(want) == 0 && live == nil) && mapHolds(want, have, quantities)
	case []any:
		have, ok := live.([]any)
		return (ok || len(want) == 0 && live == nil) && listHolds(want, have, quantities)
	default:
		return scalarHolds(desired, live, quantities)
	}
}

func scalarHolds(desired, live any, quantities bool) bool {
	if desired == live {
		return true
	}
	if live == nil {
		// Zero values are dropped by omitempty fields.
		return isEmpty(desired)
	}
	if want, ok := number(desired); ok {
		if have, ok := number(live); ok {
			return want == have
		}
	}
	return quantities && sameQuantity(desired, live)
}

func isEmpty(value any) bool {
	if value == nil {
		return true
	}
	v := reflect.ValueOf(value)
	switch v.Kind() {
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	default:
		return v.IsZero()
	}
}

func number(value any) (float64, bool) {
	switch n := value.(type) {
	case int64:
		return float64(n), true
	case float64:
		return n, true
	case int:
		return float64(n), true
	default:
		return 0, false
	}
}

func sameQuantity(a, b any) bool {
	left, ok := quantity(a)
	if !ok {
		return false
	}
	right, ok := quantity(b)
	return ok && left.Cmp(right) == 0
}

func quantity(value any) (resource.Quantity, bool) {
	switch v := value.(type) {
	case string:
		q, err := resource.ParseQuantity(v)
		return q, err == nil
	case int64:
		return *resource.NewQuantity(v, resource.DecimalSI), true
	default:
		return resource.Quantity{}, false
	}
}
