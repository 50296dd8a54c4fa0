package ui

import (
	"fmt"
	"math"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// This file finds the values of a spec that would not come back from a browser as they are. A spec has the provider's schema.

// maxExact is the largest integer that JavaScript does not round.
const maxExact = 1<<53 - 1

// checkAll checks a value and all values within it.
func checkAll(path *field.Path, value any, check func(*field.Path, any) field.ErrorList) field.ErrorList {
	errs := check(path, value)
	switch value := value.(type) {
	case map[string]any:
		for key, each := range value {
			errs = append(errs, checkAll(path.Child(key), each, check)...)
		}
	case []any:
		for i, each := range value {
			errs = append(errs, checkAll(path.Index(i), each, check)...)
		}
	}
	return errs
}

// inexact rejects a number that the browser may have rounded.
func inexact(path *field.Path, value any) field.ErrorList {
	switch value := value.(type) {
	case int64:
		return inexact(path, float64(value))
	case float64:
		if math.Abs(value) > maxExact {
			return field.ErrorList{field.Forbidden(path, "a browser rounds such a large number: use kubectl")}
		}
	}
	return nil
}

// unkeptKeys rejects an object with a key that the form's library drops or misreads.
func unkeptKeys(path *field.Path, value any) (errs field.ErrorList) {
	object, _ := value.(map[string]any)
	for _, key := range []string{"", "__proto__"} {
		if _, has := object[key]; has {
			errs = append(errs, field.Forbidden(path, fmt.Sprintf("the form cannot keep the key %q: use kubectl", key)))
		}
	}
	return errs
}
