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

// StepData says whether a resource has what a step may be there to save. Containers and generated Secrets only serve such data.
type StepData int

const (
	// NoStepData needs no step.
	NoStepData StepData = iota
	// PossibleStepData is an undeclared custom resource. After a failed step, it is presumed to hold data.
	PossibleStepData
	// CertainStepData is declared or detected.
	CertainStepData
)

// StepDataOf judges what a resource, or one of its children, shows.
func StepDataOf(data Data, of Resource, isGenerated bool) StepData {
	switch {
	case isGenerated, IsContainer(of.GroupResource):
		return NoStepData
	case data.Mark == v1alpha1.DataAssumed && of.IsUnknown():
		return PossibleStepData
	case data.Mark != v1alpha1.DataNone:
		return CertainStepData
	case data.IsOpen() && !of.Stateless:
		return PossibleStepData
	default:
		return NoStepData
	}
}

// StepResource is a resource of a deleted instance, as a step that cannot run sees it.
type StepResource struct {
	Data StepData
	// IsRead says that the step reads it.
	IsRead bool
	// HasChild says that a child exists, and HasLostChild that somebody else has deleted one.
	HasChild, HasLostChild bool
	// IsKept says that a policy keeps all children that exist.
	IsKept bool
}

// IsAtStake says whether the deletion would take data of the resource.
func (r StepResource) IsAtStake() bool { return r.Data != NoStepData && r.HasChild && !r.IsKept }

// OmissionFails says whether a step that is left out as a side effect has failed. Otherwise it is skipped, which is safe if the deletion
// takes no data, or if the step names the data that it is for, and that never existed.
func OmissionFails(resources []StepResource) bool {
	namesData, hadData := false, false
	for _, r := range resources {
		if !r.IsRead || r.Data == NoStepData {
			continue
		}
		if r.Data == CertainStepData {
			namesData = true
		}
		if r.HasChild || r.HasLostChild {
			hadData = true
		}
	}
	if namesData && !hadData {
		return false
	}
	return slices.ContainsFunc(resources, StepResource.IsAtStake)
}
