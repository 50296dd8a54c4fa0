package deletion

import (
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The past is no request. An instance counts its changes, and its children note the count at which they were written.

// counterBits leaves room for further changes after a forged mark, also in the numbers of JSON.
const counterBits = 50

// CounterMark is the value of v1alpha1.AnnotationCounter.
func CounterMark(instance types.UID, counter int64) string {
	return fmt.Sprintf("%s/%d", instance, counter)
}

// CounterOn returns the counter that a child has noted for an instance; 0 if it has none, or that of another instance.
func CounterOn(child metav1.Object, instance types.UID) int64 {
	number, isOwn := strings.CutPrefix(child.GetAnnotations()[v1alpha1.AnnotationCounter], string(instance)+"/")
	if counter, err := strconv.ParseInt(number, 10, counterBits); isOwn && err == nil {
		return counter
	}
	return 0
}

// CounterOf is v1alpha1.Composition.Counter.
func CounterOf(instance *unstructured.Unstructured) int64 {
	counter, _, _ := unstructured.NestedInt64(instance.Object, "status", "composition", "counter")
	return counter
}

// SetCounter sets v1alpha1.Composition.Counter.
func SetCounter(instance *unstructured.Unstructured, counter int64) error {
	return unstructured.SetNestedField(instance.Object, counter, "status", "composition", "counter")
}

// IsHeld says whether krop has found children that are newer than the instance, and leaves all as they are.
func IsHeld(instance *unstructured.Unstructured) bool {
	hold, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "hold")
	return hold != ""
}
