// Package deletion decides what happens to a blueprint, an instance or a child that nothing wants any more. krop deletes because
// somebody has asked for it. What is only absent may be on another shard or in a newer backup, so its dependents become orphans.
//
// Decide is the rule. Everything that deletes does so through Run, which test/architecture checks.
package deletion

import (
	"fmt"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Causes that no orphan can have.
const (
	// CauseRequested says that a user asks for the deletion of an instance.
	CauseRequested v1alpha1.Cause = "Requested"
	// CauseSuperseded says that a replica has just created the child for an instance that was changed or deleted meanwhile.
	CauseSuperseded = fate.CauseSuperseded
	// CauseUnlisted says that a deleted instance does not list the child, as after a restore.
	CauseUnlisted v1alpha1.Cause = "Unlisted"
	// CauseOwnerDeleted says that krop has seen the last of an object's owners being deleted, and not with the policy Orphan.
	CauseOwnerDeleted v1alpha1.Cause = "OwnerDeleted"
)

// Facts are what is known about an object. With the zero value, nothing happens to it.
type Facts struct {
	// Cause is empty if the object is wanted, or if a read has failed or was incomplete.
	Cause v1alpha1.Cause
	// Data of an instance is the most that any of its children holds.
	Data v1alpha1.DataMark
	// HasDataOutside says that some data of an instance is not in its workspace, where kcp would delete it with the binding.
	HasDataOutside bool
	// HasParent says that an instance is the child of another.
	HasParent bool
	// Protected says that the instance is protected, or one that it is part of, or one that is part of it.
	Protected bool
	Policy    v1alpha1.DeletionPolicy
	// Expired says that the grace period is over.
	Expired bool

	BlueprintPaused, InstancePaused bool
	// NotEmpty says that the object contains one that stays, as a namespace may. See Family.
	NotEmpty bool
	// Occupied says that it contains something that another instance keeps, or that was released. Nothing tells when that has gone.
	Occupied bool
	// Needed says that data which stays as an orphan needs the object, as a database needs its password. See Family.
	Needed bool
	// SharesData says that deleting the child would take outside data that another object names too.
	SharesData bool
	// Unproven says that not all shards were asked for what is absent.
	Unproven bool
	// OlderThanStorage says that the child's instance may be in a storage that was lost.
	OlderThanStorage bool
	// Copied says that the object has the marks of a child, and that krop has not written it.
	Copied bool
	// Outdated says that whoever has asked may not have meant this object: the instance is from a backup, or from an earlier namespace.
	Outdated bool
	// Unsaved says that the instance has last steps, and that none has saved the child.
	Unsaved bool
	// KeepsData says that the instance goes, and that nobody has asked for its data to go too. See fate.KeepsData.
	KeepsData bool
	// UserWritable says that only marks make the object a child, and that a consumer may have written them.
	UserWritable bool
}

// Verdict says what happens to an object.
type Verdict string

const (
	// Nothing leaves the object as it is.
	Nothing Verdict = "Nothing"
	// Reject answers the request with an error.
	Reject Verdict = "Reject"
	// Orphan leaves the object as it is, and records since when and why.
	Orphan Verdict = "Orphan"
	// Release takes krop's marks off the object.
	Release Verdict = "Release"
	// Delete deletes the object.
	Delete Verdict = "Delete"
)

// Decision is a verdict with its reason.
type Decision struct {
	Verdict Verdict
	// Kept says why an orphan stays beyond the grace period; empty if it doesn't.
	Kept v1alpha1.Kept
}

// Removes says whether the object is deleted or released.
func (d Decision) Removes() bool { return d.Verdict == Delete || d.Verdict == Release }

func keep(why v1alpha1.Kept) Decision { return Decision{Verdict: Orphan, Kept: why} }

// Decide is the rule for all deletions. docs/deletion.md has it as a table.
func Decide(f Facts) Decision {
	switch f.Cause {
	case CauseRequested, CauseOwnerDeleted:
		if f.Protected {
			return Decision{Verdict: Reject}
		}
		return Decision{Verdict: Delete}
	case v1alpha1.CauseProviderDeleted: // nobody could end a pause any more
		f.BlueprintPaused = false
		return f.remove()
	case v1alpha1.CauseInstanceDeleted, v1alpha1.CauseInstanceChanged, v1alpha1.CauseBlueprintDeleted, v1alpha1.CauseNamespaceDeleted,
		v1alpha1.CauseOrphanDeleted, CauseSuperseded:
		return f.remove()
	case v1alpha1.CauseDataLossAllowed: // the protection has come after the revision
		return f.removeUnless(f.Protected && f.Data != v1alpha1.DataNone && !f.Policy.Keeps(), v1alpha1.KeptData)
	case CauseUnlisted:
		return f.removeUnless(f.Outdated || f.Protected, v1alpha1.KeptProtected)
	case v1alpha1.CauseBindingDeleted:
		return f.unbound()
	case v1alpha1.CauseNamespaceReplaced:
		return keep(v1alpha1.KeptOtherNamespace)
	case v1alpha1.CauseStatefulSetDeleted:
		return keep(v1alpha1.KeptData)
	case v1alpha1.CauseInstanceMoved: // no policy releases data, since the Orphan keeps its Host
		return f.removeUnless(f.Data != v1alpha1.DataNone, v1alpha1.KeptData)
	case v1alpha1.CauseRevisionChanged, v1alpha1.CauseDependencyExcluded, v1alpha1.CauseNoConsent:
		return f.removeUnless(f.Data != v1alpha1.DataNone && !f.Policy.Keeps(), v1alpha1.KeptData)
	case v1alpha1.CauseReferenceChanged:
		return f.removeUnless(f.Data != v1alpha1.DataNone && f.Data != v1alpha1.DataAssumed && !f.Policy.Keeps(), v1alpha1.KeptData)
	case v1alpha1.CauseBindingAbsent, v1alpha1.CauseBindingOrphaned, v1alpha1.CauseNamespaceAbsent, v1alpha1.CauseProviderAbsent,
		v1alpha1.CauseInstanceAbsent, v1alpha1.CauseNotInInventory:
		return f.absent()
	default:
		return Decision{Verdict: Nothing}
	}
}

// unbound decides about an instance whose binding was deleted. That names no data, and is also how a consumer changes a binding.
func (f Facts) unbound() Decision {
	decided := f.removeUnless(f.Protected, v1alpha1.KeptProtected)
	switch {
	case !decided.Removes(), !f.HasDataOutside:
		return decided
	case f.HasParent: // which may still be bound, and otherwise deletes it
		return keep(v1alpha1.KeptData)
	case !f.Expired:
		return Decision{Verdict: Orphan}
	default:
		return decided
	}
}

// absent decides about the dependents of something that is absent.
func (f Facts) absent() Decision {
	switch expired := f.remove(); {
	case f.UserWritable, expired.Kept == v1alpha1.KeptShared:
		return expired
	case f.Protected:
		return keep(v1alpha1.KeptProtected)
	case f.Data != v1alpha1.DataNone:
		return keep(v1alpha1.KeptData)
	case f.OlderThanStorage:
		return keep(v1alpha1.KeptOtherStorage)
	case f.Copied:
		return keep(v1alpha1.KeptCopy)
	case f.Unproven:
		return keep(v1alpha1.KeptUnproven)
	case f.InstancePaused:
		return keep(v1alpha1.KeptPaused)
	case expired.Removes() && !f.Expired:
		return Decision{Verdict: Orphan}
	default:
		return expired
	}
}

func (f Facts) removeUnless(stays bool, why v1alpha1.Kept) Decision {
	if stays && f.remove().Kept != v1alpha1.KeptShared {
		return keep(why)
	}
	return f.remove()
}

// remove is what "delete" comes to, whatever the cause.
func (f Facts) remove() Decision {
	switch {
	case f.UserWritable:
		return keep(v1alpha1.KeptConsumer)
	case f.BlueprintPaused:
		return keep(v1alpha1.KeptPaused)
	case f.Outdated && f.Protected:
		return keep(v1alpha1.KeptProtected)
	case f.Outdated && f.Data != v1alpha1.DataNone:
		return keep(v1alpha1.KeptData)
	case f.Unsaved && f.isWorthSaving():
		return keep(v1alpha1.KeptData)
	case f.Needed:
		return keep(KeptNeeded)
	case f.Policy.Keeps():
		return Decision{Verdict: Release}
	case f.KeepsData && f.Data != v1alpha1.DataNone:
		return keep(v1alpha1.KeptData)
	case f.SharesData:
		return keep(v1alpha1.KeptShared)
	case f.NotEmpty:
		return keep(v1alpha1.KeptNotEmpty)
	case f.Occupied:
		return Decision{Verdict: Release}
	default:
		return Decision{Verdict: Delete}
	}
}

func (f Facts) isWorthSaving() bool { return f.Protected || f.Data != v1alpha1.DataNone }

// Run calls a function that deletes the object. If the rule keeps the object, it fails instead.
func Run(f Facts, deleteObject func() error) error {
	if decided := Decide(f); decided.Verdict != Delete {
		return fmt.Errorf("not deleted: the verdict for cause %q is %s", f.Cause, decided.Verdict)
	}
	return deleteObject()
}
