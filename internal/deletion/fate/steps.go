package fate

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// SkipsStep says whether a resource with beforeDeletion is not to run, since policies keep all of its inputs or all data of the
// instance. It may be a cleanup that would destroy what they keep. One kept input is not enough: that may be where a backup goes.
func SkipsStep(inputs, inventory []v1alpha1.ComposedResource) bool {
	isData := func(row v1alpha1.ComposedResource) bool {
		return row.HoldsData != v1alpha1.DataNone && !IsContainer(row.Key().GroupResource)
	}
	return areAllKept(inputs, func(v1alpha1.ComposedResource) bool { return true }) || areAllKept(inventory, isData)
}

// areAllKept is false if no child counts.
func areAllKept(rows []v1alpha1.ComposedResource, counts func(v1alpha1.ComposedResource) bool) bool {
	rows = slices.DeleteFunc(slices.Clone(rows), func(row v1alpha1.ComposedResource) bool { return row.Name == "" || !counts(row) })
	return len(rows) > 0 && !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return !row.DeletionPolicy.Keeps() })
}
