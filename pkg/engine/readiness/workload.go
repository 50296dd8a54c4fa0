package readiness

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var workloadKinds = map[string][]string{
	"":      {"Pod", "ReplicationController"},
	"apps":  {"DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"},
	"batch": {"CronJob", "Job"},
}

// IsWorkload says whether a kind is one of Kubernetes' own that run Pods.
func IsWorkload(kind schema.GroupKind) bool {
	return slices.Contains(workloadKinds[kind.Group], kind.Kind)
}

// IsRollingOut says whether a Deployment, StatefulSet, DaemonSet or ReplicaSet still lacks available Pods of its present spec, or has
// others. It is false where only a person continues the rollout: if it is paused, has the strategy OnDelete, or has reached its partition.
func IsRollingOut(object *unstructured.Unstructured) bool {
	kind := object.GroupVersionKind().GroupKind()
	isPaused, _, _ := unstructured.NestedBool(object.Object, "spec", "paused")
	strategy, _, _ := unstructured.NestedString(object.Object, "spec", "updateStrategy", "type")
	if kind.Group != "apps" || !IsWorkload(kind) || isPaused || strategy == "OnDelete" {
		return false
	}
	if observed := counter(object, "observedGeneration"); observed > 0 && observed < object.GetGeneration() {
		return true
	}
	partition, _, _ := unstructured.NestedInt64(object.Object, "spec", "updateStrategy", "rollingUpdate", "partition")
	return !hasAllPods(object, partition)
}

// IsReplacingPods is IsRollingOut, but also true where only a person continues the rollout: the earlier Pods still run.
// A CronJob does not say which template its runs have, so it is true while it has any.
func IsReplacingPods(object *unstructured.Unstructured) bool {
	kind := object.GroupVersionKind().GroupKind()
	if kind == (schema.GroupKind{Group: "batch", Kind: "CronJob"}) {
		active, _, _ := unstructured.NestedSlice(object.Object, "status", "active")
		return len(active) > 0
	}
	if kind.Group != "apps" || !IsWorkload(kind) {
		return false
	}
	return counter(object, "observedGeneration") < object.GetGeneration() || !hasAllPods(object, 0)
}

// HasMostlyNewPods says whether a Deployment, StatefulSet or DaemonSet has at least as many available Pods of its present spec as it has
// earlier Pods.
func HasMostlyNewPods(workload *unstructured.Unstructured) bool {
	all, updated, available := counter(workload, "replicas"), counter(workload, "updatedReplicas"), counter(workload, "availableReplicas")
	if workload.GetKind() == "DaemonSet" {
		all, updated, available = counter(workload, "currentNumberScheduled"), counter(workload, "updatedNumberScheduled"), counter(workload, "numberAvailable")
	}
	earlier := all - updated
	return counter(workload, "observedGeneration") >= workload.GetGeneration() && available-earlier >= earlier
}

// Surges says whether a Deployment starts new Pods before it stops old ones.
func Surges(deployment *unstructured.Unstructured) bool {
	strategy, _, _ := unstructured.NestedString(deployment.Object, "spec", "strategy", "type")
	surge, _, _ := unstructured.NestedFieldNoCopy(deployment.Object, "spec", "strategy", "rollingUpdate", "maxSurge")
	return strategy != "Recreate" && strings.TrimSuffix(fmt.Sprint(surge), "%") != "0"
}

// hasAllPods does not ask for an update of the Pods of a StatefulSet below the partition.
func hasAllPods(workload *unstructured.Unstructured, partition int64) bool {
	wanted := replicasOf(workload)
	updated, available := counter(workload, "updatedReplicas"), counter(workload, "availableReplicas")
	switch workload.GetKind() {
	case "Deployment":
		return updated >= wanted && available >= wanted && counter(workload, "replicas") <= updated
	case "StatefulSet":
		return updated >= wanted-partition && available >= wanted
	case "DaemonSet":
		wanted = counter(workload, "desiredNumberScheduled")
		isCounted := wanted > 0 || counter(workload, "observedGeneration") > 0
		return isCounted && counter(workload, "updatedNumberScheduled") >= wanted && counter(workload, "numberAvailable") >= wanted
	default:
		return available >= wanted
	}
}

func replicasOf(workload *unstructured.Unstructured) int64 {
	wanted, isSet, _ := unstructured.NestedInt64(workload.Object, "spec", "replicas")
	if !isSet {
		return 1
	}
	return wanted
}

// counter is 0 if the status has no such integer.
func counter(object *unstructured.Unstructured, name string) int64 {
	value, _, _ := unstructured.NestedInt64(object.Object, "status", name)
	return value
}
