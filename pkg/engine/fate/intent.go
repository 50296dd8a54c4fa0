package fate

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Demand says whether a plan has a child. The values have no order: Undecided is no degree of Dropped.
type Demand string

const (
	// Wanted children are in the plan, although their content may have to wait.
	Wanted Demand = "Wanted"
	// Dropped children are certainly not in the plan.
	Dropped Demand = "Dropped"
	// Undecided children may be either, once a value has arrived or an error is corrected.
	Undecided Demand = "Undecided"
)

// Update is what a write of an instance does to one child. Its two plans, of the old and the new spec, are made from the same objects.
type Update struct {
	// By is CauseInstanceChanged for a user. A parent passes on its own cause.
	By            v1alpha1.Cause
	Before, After Demand
	// Destructive says that writing the child deletes or renames data: it is replaced, or is an instance whose own update does so.
	Destructive bool
	// Kept says that a policy keeps the child's data. No consent is asked for then, so the end of that policy must not delete it.
	Kept bool
	// The desired hashes are empty where there is no such object.
	HashBefore, HashAfter, HashLive string
}

// AfterUpdate notes in a row what an update has asked for.
func AfterUpdate(row *v1alpha1.ComposedResource, update Update) {
	if row.State == v1alpha1.StateOrphaned { // it stays until it is wanted again, or is deleted by name
		return
	}
	switch [2]Demand{update.Before, update.After} {
	case [2]Demand{Wanted, Dropped}:
		// This permits deleting data. Both plans are decided, and only the spec differs, so nothing else can have dropped the child.
		row.Cause = update.By
		if update.Kept {
			row.Cause = unrequested(update.By)
		}
	case [2]Demand{Wanted, Undecided}, [2]Demand{Dropped, Undecided}:
		// Anything may drop the child before the wait ends. The update may also have taken an earlier request back.
		row.Cause = unrequested(row.Cause, update.By)
	case [2]Demand{Undecided, Dropped}:
		// The old spec might have dropped it too.
		row.Cause = cmp.Or(row.Cause, unrequested(update.By))
	case [2]Demand{Undecided, Undecided}:
		// The update may drop it when the wait ends, or may have taken an earlier request back.
		if row.Cause == "" || row.Cause == v1alpha1.CauseInstanceChanged {
			row.Cause = unrequested(update.By)
		}
	case [2]Demand{Wanted, Wanted}:
		// This permits a destructive write. Without the update, krop would write nothing, or only what was asked for before.
		isOnlyChange := update.HashLive != "" && update.HashBefore == cmp.Or(row.RequestedHash, update.HashLive)
		if update.Destructive && update.By == v1alpha1.CauseInstanceChanged && isOnlyChange {
			row.RequestedHash = update.HashAfter
		}
		// The update has taken an earlier request back. An object that is read may lead to the same hash later.
		if row.RequestedHash != update.HashAfter {
			EndRequest(row)
		}
	}
}

// unrequested is the cause of a child that nobody is known to have dropped. It keeps at least as much as each of the given ones.
func unrequested(causes ...v1alpha1.Cause) v1alpha1.Cause {
	for _, cause := range causes {
		if cause == v1alpha1.CauseRevisionChanged || cause == v1alpha1.CauseDependencyExcluded {
			return cause
		}
	}
	if slices.Contains(causes, v1alpha1.CauseInstanceChanged) || slices.Contains(causes, v1alpha1.CauseNoConsent) {
		return v1alpha1.CauseNoConsent
	}
	return v1alpha1.CauseReferenceChanged // only this one lets assumed data go
}

// FollowsUpdate says whether an update has dropped a child, or has made it wait.
func FollowsUpdate(row v1alpha1.ComposedResource) bool {
	return row.Cause == v1alpha1.CauseInstanceChanged || row.Cause == v1alpha1.CauseNoConsent || row.Cause == v1alpha1.CauseReferenceChanged
}

// Revision is what another revision does to one child.
type Revision struct {
	After Demand
	// Allowed says that allow-data-loss has named the child's resource since the instance's present revision.
	Allowed bool
	// Preview says that the edit is not stored yet. It will only be stored with consent to the data that it drops.
	Preview bool
	// MayReplaceData says that the child holds data, and that its update policy replaces it.
	MayReplaceData bool
	HashAfter      string
}

// AfterRevision notes in a row what the provider has consented to.
func AfterRevision(row *v1alpha1.ComposedResource, revision Revision) {
	mayDrop := revision.Allowed || revision.Preview
	switch {
	case IsLeaving(*row): // it left for another reason
	case revision.After != Wanted && mayDrop:
		// This permits deleting data. The check of edits asks for the consent for undecided children too.
		row.Cause = v1alpha1.CauseDataLossAllowed
	case revision.After != Wanted:
		row.Cause = v1alpha1.CauseRevisionChanged
	case row.Nested && mayDrop, revision.MayReplaceData && revision.Allowed:
		row.RequestedHash = revision.HashAfter
	}
}

// AsSideEffect is for a child that only leaves because an update has switched off a resource that it reads.
func AsSideEffect(row *v1alpha1.ComposedResource) {
	if FollowsUpdate(*row) && !IsLeaving(*row) {
		row.Cause = v1alpha1.CauseDependencyExcluded
	}
}

// Drop completes the cause of a child that a plan no longer has. If no change has noted one, nobody has asked for it.
func Drop(row *v1alpha1.ComposedResource, revisionHasResource bool) {
	switch {
	case row.Cause != "":
	case revisionHasResource:
		row.Cause = v1alpha1.CauseReferenceChanged
	default:
		row.Cause = v1alpha1.CauseRevisionChanged
	}
}

// YieldToParent ends the request to drop a child of a nested instance that its parent keeps. The policy may have come after the request,
// and the instance's own API may not allow it.
func YieldToParent(row *v1alpha1.ComposedResource, instance metav1.Object) {
	hasParent := instance.GetLabels()[v1alpha1.LabelInstanceUID] != ""
	switch {
	case !IsGuardedByParent(instance):
	case row.Cause == v1alpha1.CauseInstanceChanged && hasParent: // a released instance is its user's
		row.Cause = v1alpha1.CauseNoConsent
	case row.Cause == v1alpha1.CauseDataLossAllowed:
		row.Cause = v1alpha1.CauseRevisionChanged
	}
}

// HasNewRequest says whether a write has asked for a destructive update of a child, or for other outside names.
func HasNewRequest(before, after v1alpha1.ComposedResource) bool {
	hasNewHash := after.RequestedHash != "" && after.RequestedHash != before.RequestedHash
	hasNewNames := after.RequestedNames != "" && after.RequestedNames != before.RequestedNames
	return hasNewHash || hasNewNames
}

// EndCause is for a child that is wanted again.
func EndCause(row *v1alpha1.ComposedResource) { row.Cause = "" }

// EndRequest is for a child whose requested update is written, or no longer applies.
func EndRequest(row *v1alpha1.ComposedResource) { row.RequestedHash = "" }

// AnyNames is the request of a provider, who consents before a waiting child's names are known.
const AnyNames = "*"

// RequestNames permits giving a child the outside names with this hash. An empty one ends the request.
func RequestNames(row *v1alpha1.ComposedResource, hash string) { row.RequestedNames = hash }

// AllowsNames says whether somebody has asked for the outside names with this hash.
func AllowsNames(row v1alpha1.ComposedResource, hash string) bool {
	return row.RequestedNames == AnyNames || row.RequestedNames == hash
}

// CauseSuperseded says that a replica has just created the child for an instance that was changed or deleted meanwhile.
const CauseSuperseded v1alpha1.Cause = "Superseded"

// Supersede permits deleting a child, which is safe since it was created a moment ago.
func Supersede(row *v1alpha1.ComposedResource) { row.Cause = CauseSuperseded }

// Postpone stores a user's intent in the row of a paused or held instance. checked is the row that the update would have given it. Other
// causes are found when the instance continues.
func Postpone(row *v1alpha1.ComposedResource, checked v1alpha1.ComposedResource) {
	row.RequestedHash, row.RequestedNames = checked.RequestedHash, checked.RequestedNames
	isOfUpdate := checked.Cause == "" || FollowsUpdate(checked) || checked.Cause == v1alpha1.CauseDependencyExcluded
	if isOfUpdate || row.Cause == v1alpha1.CauseInstanceChanged {
		row.Cause = checked.Cause
	}
}

// CauseOfWrite says who has asked for writing a child with this desired hash. It is otherwise if nobody has. A policy that keeps
// a nested instance keeps its data too, so no request is passed on to it.
func CauseOfWrite(row v1alpha1.ComposedResource, hash string, otherwise v1alpha1.Cause) v1alpha1.Cause {
	if hash != "" && row.RequestedHash == hash && !row.DeletionPolicy.Keeps() {
		return v1alpha1.CauseInstanceChanged
	}
	return otherwise
}
