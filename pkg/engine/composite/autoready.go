package composite

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
)

// IsAutoReady says whether the step auto-ready marks an existing object as ready.
func IsAutoReady(object *unstructured.Unstructured) bool {
	return isTrue(object, "Ready") || isReadyByKind(object)
}

// isReadyByKind knows the same kinds as function-auto-ready. Unlike that, it reads an omitted counter as 0, so that a workload that is
// scaled to zero can be ready.
func isReadyByKind(object *unstructured.Unstructured) bool {
	switch object.GetAPIVersion() + " " + object.GetKind() {
	case "v1 ConfigMap", "v1 Namespace", "v1 Secret", "v1 ServiceAccount":
		return true
	case "v1 PersistentVolumeClaim":
		return holds(object, func(c *corev1.PersistentVolumeClaim) bool { return c.Status.Phase == corev1.ClaimBound })
	case "v1 Pod":
		return holds(object, func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodSucceeded })
	case "v1 Service":
		return holds(object, func(s *corev1.Service) bool {
			return s.Spec.Type != corev1.ServiceTypeLoadBalancer || len(s.Status.LoadBalancer.Ingress) > 0
		})
	case "networking.k8s.io/v1 Ingress":
		return holds(object, func(i *networkingv1.Ingress) bool { return len(i.Status.LoadBalancer.Ingress) > 0 })
	case "apps/v1 Deployment":
		return isTrue(object, "Available") && holds(object, func(d *appsv1.Deployment) bool {
			return allAre(d.Spec.Replicas, d.Status.UpdatedReplicas, d.Status.AvailableReplicas)
		})
	case "apps/v1 StatefulSet":
		return holds(object, func(s *appsv1.StatefulSet) bool {
			return s.Status.UpdateRevision != "" && s.Status.UpdateRevision == s.Status.CurrentRevision &&
				allAre(s.Spec.Replicas, s.Status.CurrentReplicas, s.Status.ReadyReplicas)
		})
	case "apps/v1 DaemonSet":
		return holds(object, func(d *appsv1.DaemonSet) bool {
			s := &d.Status
			return (s.ObservedGeneration > 0 || s.NumberReady > 0) && allAre(&s.DesiredNumberScheduled, s.UpdatedNumberScheduled, s.NumberReady, s.NumberAvailable)
		})
	case "apps/v1 ReplicaSet":
		return !isTrue(object, "ReplicaFailure") && holds(object, func(r *appsv1.ReplicaSet) bool {
			return r.Status.ObservedGeneration >= r.Generation && r.Status.AvailableReplicas >= ptr.Deref(r.Spec.Replicas, 1)
		})
	case "autoscaling/v2 HorizontalPodAutoscaler":
		return isTrue(object, "ScalingActive") || isTrue(object, "ScalingLimited")
	case "batch/v1 Job":
		return isTrue(object, "Complete")
	case "batch/v1 CronJob":
		return holds(object, func(c *batchv1.CronJob) bool {
			began, succeeded := c.Status.LastScheduleTime, c.Status.LastSuccessfulTime
			return ptr.Deref(c.Spec.Suspend, false) || began != nil && (len(c.Status.Active) > 0 || succeeded != nil && !succeeded.Before(began))
		})
	default:
		return false
	}
}

// holds is false for an object that doesn't fit the type. Any workspace can define kinds that are called like Kubernetes' own.
func holds[T any](object *unstructured.Unstructured, check func(*T) bool) bool {
	typed := new(T)
	return runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed) == nil && check(typed)
}

func allAre(replicas *int32, counters ...int32) bool {
	return !slices.ContainsFunc(counters, func(counter int32) bool { return counter != ptr.Deref(replicas, 1) })
}

func isTrue(object *unstructured.Unstructured, condition string) bool {
	return conditionOf(object, condition)["status"] == "True"
}

// conditionOf is nil if the object has no such condition.
func conditionOf(object *unstructured.Unstructured, name string) map[string]any {
	conditions, _ := valueAt(object.Object, "status.conditions").([]any)
	for _, each := range conditions {
		if condition, _ := each.(map[string]any); condition["type"] == name {
			return condition
		}
	}
	return nil
}

// AwaitsController says whether an object's status is still to come, whatever functions say about its readiness.
func AwaitsController(object *unstructured.Unstructured) bool {
	ready := conditionOf(object, "Ready")
	return ready["status"] != "True" && (ready != nil || valueAt(object.Object, "spec.forProvider") != nil)
}
