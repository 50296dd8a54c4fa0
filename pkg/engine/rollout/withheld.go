package rollout

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// lacksChildren says whether children of an instance wait for an optional object that its consumer has named. It may be ready, but
// these children have not got its revision. Unlike a skipped instance it is still moved, since the revision may be the correction.
func lacksChildren(composition v1alpha1.Composition) bool {
	return slices.ContainsFunc(composition.References, func(reference v1alpha1.ComposedReference) bool {
		return reference.Reason == v1alpha1.ReasonNamedObjectMissing
	})
}

// lacksPods says whether a workload of an instance is scaled to zero, unless its move has shown that the revision changes no workload.
// Unlike withheld children, that does not excuse a failure.
func lacksPods(next *v1alpha1.RolloutStatus, i Instance) bool {
	isUnaffected := mustBeReady(next, i) && stabilityOf(next, i) == nil
	return !isUnaffected && IsScaledToZero(i.Composition.Resources)
}
