package deletion

import (
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// The past is no request. An instance counts its changes, and its children note the count at which they were written.

// counterBits leaves room for further changes after a forged mark, also in the numbers of JSON.
const counterBits = 50

// CounterMark is the value of v1alpha1.AnnotationCounter.
func CounterMark(instance metav1.Object, counter int64) string {
	return fmt.Sprintf("%s/%d/%d", instance.GetUID(), counter, instance.GetCreationTimestamp().Unix())
}

// counterMark is a CounterMark that was read. It is zero if the child has none, or a damaged one.
type counterMark struct {
	instance         types.UID
	counter, created int64
}

func counterMarkOn(child metav1.Object) counterMark {
	instance, numbers, _ := strings.Cut(child.GetAnnotations()[v1alpha1.AnnotationCounter], "/")
	count, seconds, _ := strings.Cut(numbers, "/")
	counter, badCounter := strconv.ParseInt(count, 10, counterBits)
	created, badTime := strconv.ParseInt(seconds, 10, 64)
	if badCounter != nil || badTime != nil {
		return counterMark{}
	}
	return counterMark{types.UID(instance), counter, created}
}

// CounterOn returns the counter that a child has noted for an instance; 0 if it has none, or that of another instance.
func CounterOn(child metav1.Object, instance types.UID) int64 {
	if mark := counterMarkOn(child); mark.instance == instance {
		return mark.counter
	}
	return 0
}

// OtherWriterOf returns another instance of the same key that has written the object in a row's place, and has not left it to this
// one; empty if there is none. That instance is gone without a teardown, or this one is from a backup. The row may be zero.
func OtherWriterOf(object, instance metav1.Object, key v1alpha1.InstanceKey, row v1alpha1.ComposedResource) types.UID {
	mark, marks := counterMarkOn(object), object.GetAnnotations()
	owner := types.UID(object.GetLabels()[v1alpha1.LabelInstanceUID])
	isOfKey := marks[v1alpha1.AnnotationInstance] == key.String() || marks[v1alpha1.AnnotationReleasedBy] == key.String()
	isOwn := mark.instance == instance.GetUID() || owner == instance.GetUID()
	// A release is for later instances. One that has never had the child is later, whatever the clocks of replicas say.
	isLater := row.UID == "" || mark.created < instance.GetCreationTimestamp().Unix()
	isReleased := (owner == "" || isLeftByTeardown(object)) && isLater
	if !isOfKey || isOwn || isReleased {
		return ""
	}
	return mark.instance
}

// OtherWriterOfData is OtherWriterOf for an object that holds data, by its own mark or by the row, or whose safeguard a restore may
// end. To change it takes a confirmation.
func OtherWriterOfData(object, instance metav1.Object, key v1alpha1.InstanceKey, row v1alpha1.ComposedResource) types.UID {
	marks := OfChild(object)
	data := marks.Data
	if row.Name != "" {
		data = fate.Most(data, row.HoldsData)
	}
	hasSafeguard := marks.Protected || marks.Policy.Keeps() || fate.IsInKeptInstance(object)
	mayEndSafeguard := hasSafeguard && row.UID != "" // the instance is from a backup, and so are its protection and its policy
	isAtStake := data != v1alpha1.DataNone || mayEndSafeguard
	if !isAtStake || object.GetDeletionTimestamp() != nil {
		return ""
	}
	return OtherWriterOf(object, instance, key, row)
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
