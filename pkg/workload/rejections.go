package workload

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// Only a Deployment says in its status that the host rejects its Pods. A StatefulSet, a DaemonSet and a Job say it in an event.

const failedCreate = "FailedCreate"

func rejection(message string) Cause {
	return Cause{Reason: v1alpha1.ReasonPodsRejected, Summary: "the host rejects a Pod" + hintIn(message), Said: message}
}

// mayLackPods is false where the object's own status would show a rejection, or shows that there is none.
func mayLackPods(object *unstructured.Unstructured) bool {
	switch object.GroupVersionKind().GroupKind() {
	case workloads.Pod, workloads.Deployment, workloads.ReplicaSet:
		return false
	case workloads.StatefulSet:
		pods := workloads.Of(object).Counts()
		return pods.Existing < max(pods.Wanted, 1)
	default:
		return true
	}
}

// rejectionsOf has the newest such event of the child, or of a workload that it controls, unless a Pod was created since.
func (s *survey) rejectionsOf(ctx context.Context, at Reader, child Child) ([]finding, error) {
	if !s.hasRejections {
		s.rejections, s.hasRejections = eventsWith(ctx, at, child.namespace, fields.OneTermEqualSelector("reason", failedCreate)), true
	}
	for _, event := range s.rejections {
		if event.Reason != failedCreate {
			continue
		}
		about := event.InvolvedObject
		absentPod := link{kind: workloads.Pod, controller: &metav1.OwnerReference{APIVersion: about.APIVersion, Kind: about.Kind, UID: about.UID}}
		chain, err := s.owners.chain(ctx, at, absentPod, child)
		if err != nil {
			return nil, err
		}
		if chain == nil || chain.isSuperseded() {
			continue
		}
		isLaterSuccess := func(later corev1.Event) bool {
			return later.Reason == "SuccessfulCreate" && timeOf(later).After(timeOf(event))
		}
		if slices.ContainsFunc(eventsOf(ctx, at, child.namespace, finding{pod: about.UID}), isLaterSuccess) {
			return nil, nil
		}
		return []finding{{Cause: rejection(event.Message)}}, nil
	}
	return nil, nil
}
