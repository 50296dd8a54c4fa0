package compose

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// isBeingLost says whether a child's data is only kept by another controller's finalizer. There is still time to save it then.
// row and live may be nil.
func isBeingLost(row *v1alpha1.ComposedResource, live *unstructured.Unstructured) bool {
	if live == nil || !isTerminating(live) || !isNeededData(row) {
		return false
	}
	_, isInClaims := volumes.Of(row.Key(), live)
	return !isInClaims && goingAway(live, row.Target, nil).Reason == v1alpha1.ReasonWaitsForFinalizers
}

// awaitsRescue says whether the dependents of a child stay as they are, since a write could stop the last Pod that keeps its data. Those of
// a child that is replaced have to let go of it, and last steps are there to save it.
func (inv *inventory) awaitsRescue(node *engine.NodePlan, key v1alpha1.ObjectKey) bool {
	return !node.UpdatePolicy.Replaces() && !inv.scope.mode.deletes && isBeingLost(inv.row(key), inv.observed[key])
}

// explainLoss extends what is said of the deletion of a child that is being lost.
func explainLoss(going string, live *unstructured.Unstructured) pass.Explanation {
	message := going + engine.CreatedAgain + " without its data"
	if isClaimInUse(live) {
		message += ". To keep that, set the persistentVolumeReclaimPolicy of its PersistentVolume to Retain. Then delete the Pods"
	}
	return pass.Explanation{Reason: v1alpha1.ReasonDataBeingDeleted, Message: message}
}

// isClaimInUse is for an object that is being deleted. Kubernetes removes the finalizer from a volume claim once no Pod uses it.
func isClaimInUse(live *unstructured.Unstructured) bool {
	return slices.Contains(live.GetFinalizers(), "kubernetes.io/pvc-protection")
}
