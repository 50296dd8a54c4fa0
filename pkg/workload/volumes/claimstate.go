package volumes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// claimState is what a claim says of its size.
type claimState struct {
	Claim
	request, capacity resource.Quantity
	isBound           bool
	// awaitsPod says that only its file system has yet to grow.
	awaitsPod bool
	// failure is one of Kubernetes' words; empty unless a resize has failed.
	failure string
}

func stateOf(claim Claim) claimState {
	var typed corev1.PersistentVolumeClaim
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(claim.Object, &typed) // one that can't be read is not bound
	status := typed.Status
	s := claimState{
		Claim: claim, request: *typed.Spec.Resources.Requests.Storage(), capacity: *status.Capacity.Storage(), isBound: status.Phase == corev1.ClaimBound,
	}
	for _, condition := range status.Conditions {
		if condition.Status != corev1.ConditionTrue {
			continue
		}
		switch condition.Type {
		case corev1.PersistentVolumeClaimFileSystemResizePending:
			s.awaitsPod = true
		case corev1.PersistentVolumeClaimControllerResizeError, corev1.PersistentVolumeClaimNodeResizeError:
			s.failure = string(condition.Type)
		}
	}
	switch word := status.AllocatedResourceStatuses[corev1.ResourceStorage]; word {
	case corev1.PersistentVolumeClaimControllerResizeInfeasible, corev1.PersistentVolumeClaimNodeResizeInfeasible:
		s.failure = string(word)
	}
	return s
}

// smallestStep is added to a capacity, since Kubernetes only lowers a request to more than that.
var smallestStep = resource.MustParse("1Mi")

// lowest is the size, or the nearest one that Kubernetes accepts for a claim that is growing.
func (s claimState) lowest(size resource.Quantity) resource.Quantity {
	if size.Cmp(s.capacity) > 0 {
		return size
	}
	above := s.capacity.DeepCopy()
	above.Add(smallestStep)
	return above
}

// isKropsRequest is false once somebody else has changed the request. krop writes nothing else on a claim.
func (s claimState) isKropsRequest() bool {
	return slices.ContainsFunc(s.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == Manager })
}
