package workloads

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Workload reads a planned or a live object. For an object of another kind, it finds no replicas, no selector and no template.
type Workload struct {
	Kind   schema.GroupKind
	object *unstructured.Unstructured
	traits traits
}

// Of copies nothing.
func Of(object *unstructured.Unstructured) Workload {
	kind := object.GroupVersionKind().GroupKind()
	return Workload{Kind: kind, object: object, traits: kinds[kind]}
}

// Replicas is the number in the spec, or else Kubernetes' default.
func (w Workload) Replicas() (wanted int64, isSet bool) {
	value, _, _ := unstructured.NestedFieldNoCopy(w.object.Object, ReplicasPath...)
	if !Is(w.Kind) {
		return 1, false
	}
	switch number := value.(type) {
	case int64:
		return number, true
	case float64: // a template was read as JSON
		return int64(number), true
	default:
		return 1, false
	}
}

// IsScaledToZero says whether the spec asks for no Pod.
func (w Workload) IsScaledToZero() bool {
	wanted, _ := w.Replicas()
	return wanted == 0
}

// Counts are those of a workload's Pods. Updated ones have its present template.
type Counts struct{ Wanted, Existing, Updated, Ready, Available int64 }

// Counts reads the status.
func (w Workload) Counts() Counts {
	if w.Kind == DaemonSet {
		return Counts{
			Wanted: w.counter("desiredNumberScheduled"), Existing: w.counter("currentNumberScheduled"), Updated: w.counter("updatedNumberScheduled"),
			Ready: w.counter("numberReady"), Available: w.counter("numberAvailable"),
		}
	}
	wanted, _ := w.Replicas()
	return Counts{
		Wanted: wanted, Existing: w.counter("replicas"), Updated: w.counter("updatedReplicas"),
		Ready: w.counter("readyReplicas"), Available: w.counter("availableReplicas"),
	}
}

// counter is 0 if the status has no such integer.
func (w Workload) counter(name string) int64 {
	value, _, _ := unstructured.NestedInt64(w.object.Object, "status", name)
	return value
}

// Selector is empty for a kind without one. That of a custom resource can mean anything.
func (w Workload) Selector() (selector metav1.LabelSelector) {
	fields, _, _ := unstructured.NestedMap(w.object.Object, "spec", "selector")
	if !w.traits.hasSelector || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &selector) != nil {
		return metav1.LabelSelector{}
	}
	return selector
}

// PodLabels are those of its next Pods.
func (w Workload) PodLabels() labels.Set {
	found, _, _ := unstructured.NestedStringMap(w.object.Object, slices.Concat(w.traits.template, []string{"metadata", "labels"})...)
	return found
}

// PodSpecPath leads to the spec in a template of Pods; nil if the kind has no template.
func (w Workload) PodSpecPath() []string {
	if w.traits.template == nil {
		return nil
	}
	return slices.Concat(w.traits.template, []string{"spec"})
}

// podSpec is empty if it can't be read.
func (w Workload) podSpec() (spec corev1.PodSpec) {
	fields, _, _ := unstructured.NestedMap(w.object.Object, slices.Concat(w.traits.template, []string{"spec"})...)
	if !Is(w.Kind) || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &spec) != nil {
		return corev1.PodSpec{}
	}
	return spec
}

// ClaimTemplatesPath leads to a list in a StatefulSet.
var ClaimTemplatesPath = []string{"spec", "volumeClaimTemplates"}

// ClaimTemplates share their values with the object. An element that is no object is empty.
func (w Workload) ClaimTemplates() (templates []*unstructured.Unstructured) {
	value, _, _ := unstructured.NestedFieldNoCopy(w.object.Object, ClaimTemplatesPath...)
	list, _ := value.([]any)
	for _, element := range list {
		fields, _ := element.(map[string]any)
		templates = append(templates, &unstructured.Unstructured{Object: fields})
	}
	return templates
}
