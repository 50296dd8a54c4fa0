package compose

import (
	"go.opendefense.cloud/krop/pkg/compose/placement"
)

// purpose is what a work is begun for.
type purpose int

const (
	forApply purpose = iota
	forPreflight
	// forTrial is a dry run within another work, which asks what would happen to the children.
	forTrial
)

// mode says what kind of call a work serves. Steps ask it, and not the flags of Request. The zero value writes children.
type mode struct {
	// checksOnly says that children are dry-run, and not written.
	checksOnly bool
	// deletes says that the plan is that of the instance's deletion, which only has the resources with beforeDeletion.
	deletes bool
	// isWrite says that a client writes the instance. Otherwise krop itself reconciles it, or checks another revision.
	isWrite bool
	// isUpdate says that Request.Before has an earlier version to compare with. isCreate is a write without one. That includes the
	// trial of an update's earlier version.
	isUpdate, isCreate bool
	// awaitsClaims says that a claim that is not accepted keeps children Pending. Otherwise it is an error.
	awaitsClaims bool

	// isPreview says that the instance is not going to be stored.
	isPreview bool
	// previewsEdit says that the preview is of a blueprint's edit, which has no revision yet.
	previewsEdit bool
	// listsChanges says that the preview returns Result.Changes.
	listsChanges bool

	// placesInstance says that a new instance gets its Host.
	placesInstance bool
	// stopsAtLimits says that a plan over a limit gets no further reads and dry runs. They can take seconds, and so can the next plan.
	stopsAtLimits bool
}

func modeOf(request Request, purpose purpose) mode {
	isCreate := request.Admission && request.Before == nil
	admitsCreate := isCreate && purpose == forPreflight
	return mode{
		checksOnly:     purpose != forApply,
		isWrite:        request.Admission,
		isUpdate:       request.Before != nil,
		isCreate:       isCreate,
		awaitsClaims:   request.Stored,
		isPreview:      request.DryRun,
		previewsEdit:   request.DryRun && request.Program.Revision == 0,
		listsChanges:   request.DryRun && request.Changes,
		placesInstance: admitsCreate && placement.NeedsHost(request.subject()),
		// Functions may answer with less, and an update must be told of taken names first: see rejectWrite.
		stopsAtLimits: admitsCreate && request.Program.Pipeline == nil,
	}
}
