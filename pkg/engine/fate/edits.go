package fate

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// NeedsConsent says whether an edit of the blueprint that drops a child needs allow-data-loss. resources are the child's, before and after
// the edit.
//
// The policy makes no difference: if it keeps the object, the instance still goes on without its data. To be presumed is no reason
// for a consent, since a consumer's protection would then reject the provider's edits.
func NeedsConsent(row v1alpha1.ComposedResource, resources ...Resource) bool {
	// A child is created before its UID is stored, and krop may have crashed in between.
	isNextToWrite := row.Name != "" && row.Reason == v1alpha1.ReasonNotWritten && row.WaitingFor == ""
	mayExist := row.UID != "" || isNextToWrite
	if !mayExist || IsLeaving(row) {
		return false
	}
	isInRow := row.HoldsData == v1alpha1.DataHeld && row.DataBasis != v1alpha1.DataPresumed
	return isInRow || slices.ContainsFunc(resources, func(resource Resource) bool { return resource.mark() != v1alpha1.DataNone })
}
