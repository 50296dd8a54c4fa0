package workloads

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// IsRollingOut says whether a Deployment, StatefulSet, DaemonSet or ReplicaSet still lacks available Pods of its present spec, or has
// others. It is false where only a person continues the rollout: if it is paused, has the strategy OnDelete, or has reached its partition.
func IsRollingOut(object *unstructured.Unstructured) bool {
	w := Of(object)
	isPaused, _, _ := unstructured.NestedBool(object.Object, "spec", "paused")
	strategy, _, _ := unstructured.NestedString(object.Object, "spec", "updateStrategy", "type")
	if !w.traits.runsAlways || isPaused || strategy == "OnDelete" {
		return false
	}
	if observed := w.counter("observedGeneration"); observed > 0 && observed < object.GetGeneration() {
		return true
	}
	partition, _, _ := unstructured.NestedInt64(object.Object, "spec", "updateStrategy", "rollingUpdate", "partition")
	return !w.hasAllPods(partition)
}

// IsReplacingPods is IsRollingOut, but also true where only a person continues the rollout: the earlier Pods still run.
// A CronJob does not say which template its runs have, so it is true while it has any.
func IsReplacingPods(object *unstructured.Unstructured) bool {
	w := Of(object)
	if w.Kind == CronJob {
		active, _, _ := unstructured.NestedSlice(object.Object, "status", "active")
		return len(active) > 0
	}
	if !w.traits.runsAlways {
		return false
	}
	return w.counter("observedGeneration") < object.GetGeneration() || !w.hasAllPods(0)
}

// HasMostlyNewPods says whether a Deployment, StatefulSet or DaemonSet has at least as many available Pods of its present spec as it has
// earlier Pods.
func HasMostlyNewPods(object *unstructured.Unstructured) bool {
	w := Of(object)
	pods := w.Counts()
	earlier := pods.Existing - pods.Updated
	return w.counter("observedGeneration") >= object.GetGeneration() && pods.Available-earlier >= earlier
}

// Surges says whether a Deployment starts new Pods before it stops old ones.
func Surges(deployment *unstructured.Unstructured) bool {
	strategy, _, _ := unstructured.NestedString(deployment.Object, "spec", "strategy", "type")
	surge, _, _ := unstructured.NestedFieldNoCopy(deployment.Object, "spec", "strategy", "rollingUpdate", "maxSurge")
	return strategy != "Recreate" && strings.TrimSuffix(fmt.Sprint(surge), "%") != "0"
}

// hasAllPods does not ask for an update of the Pods of a StatefulSet below the partition.
func (w Workload) hasAllPods(partition int64) bool {
	pods := w.Counts()
	if pods.Available < pods.Wanted {
		return false
	}
	switch w.Kind {
	case Deployment:
		return pods.Updated >= pods.Wanted && pods.Existing <= pods.Updated
	case StatefulSet:
		return pods.Updated >= pods.Wanted-partition
	case DaemonSet:
		isCounted := pods.Wanted > 0 || w.counter("observedGeneration") > 0
		return isCounted && pods.Updated >= pods.Wanted
	default:
		return true
	}
}
