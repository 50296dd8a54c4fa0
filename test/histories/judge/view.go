// Package judge says whether a history has broken a rule of deletion. It knows which data was planted, what people have asked for, and
// what krop has told them. It reads none of krop's marks, and imports nothing of krop.
package judge

import (
	"maps"
	"slices"
)

// File is what the user writes of the instance.
type File struct {
	// Dropped switches the optional data off.
	Dropped bool
	// Version is that of the application. Data waits until the application runs it.
	Version int64
	// Size adds to the size of all data.
	Size              int64
	Paused, Protected bool
	// Policy is Retain, Orphan or empty.
	Policy string
	// Switched chooses the second of two outside names. Tuned sets the field that an extended edition has.
	Switched, Tuned bool
}

// Edition is what the provider writes of the blueprint.
type Edition struct{ Renamed, Removed, Enlarged, Extended bool }

// Role is how a blueprint treats some data.
type Role struct {
	// Optional data is only wanted if the user has not dropped it, and the provider's profile lists it.
	Optional bool
	// Indirect data has no condition of its own, but reads an optional child.
	Indirect bool
	// Revised data is renamed and removed by the provider's edits.
	Revised bool
	// Presumed data shows no sign of state. It only counts while the instance has a safeguard.
	Presumed bool
	// Saved data is read by a resource with beforeDeletion.
	Saved bool
	// Served data has a last step that cannot run while the optional parts are dropped or unlisted.
	Served bool
}

// Data is an object on a plane in which data was planted.
type Data struct {
	Role
	Name string
	// Renamed says that a renamed edition has made it.
	Renamed bool
	Size    int
	// Volume is the size of the claim, if the data is a StatefulSet.
	Volume int
	// Password counts the values that a generated password has had.
	Password int64

	// InUse, Orphan and KeptByPolicy are what the status and the Orphans tell the user.
	InUse, Orphan, KeptByPolicy bool
	// OfFreeInstance says that the instance which lists it is not held, whatever its parent is.
	OfFreeInstance bool
	// Explained says that its Orphan has a message.
	Explained bool
	// OfConsumer says that its Orphan is that of an object in the consumer's workspace, which the provider can't delete.
	OfConsumer bool
	// Attached says that the server of served data names it, and Bypassed that it names other data.
	Attached, Bypassed bool
}

// View is what people can see at one moment.
type View struct {
	// File and Edition are the stored ones. After a restore they are not the latest.
	File    File
	Edition Edition
	// Unlisted says that the provider's profile lacks the optional data, and Waiting that the application is not ready.
	Unlisted, Waiting bool
	// HasApplication says that there is a child whose name no edition changes.
	HasApplication bool
	// Lagging says that krop has not been told of some change yet. That excuses a delay, and no loss.
	Lagging bool
	// Saving says that the last step of a deleted instance is running, and has time left.
	Saving bool

	Exists, Deleting, Ready, Held bool
	// Holds are the names of the instances that are held.
	Holds []string
	// NamesWayOut says that the status tells the user what to do.
	NamesWayOut bool
	// LacksConfig says that the ConfigMap of a running Pod is gone. OtherConfigs counts those that it does not use.
	LacksConfig  bool
	OtherConfigs int
	// Data has all that exists, by UID.
	Data map[string]Data

	Outside
}

// IsLiving says whether the instance exists and is not being deleted.
func (v View) IsLiving() bool { return v.Exists && !v.Deleting }

// isFree says whether nothing keeps krop from following the stored files.
func (v View) isFree() bool {
	return !v.File.Paused && !v.Waiting && !v.Held && !v.Lagging && !v.Saving
}

// skipsEdition says whether the instance uses data that the stored edition lacks, as a protected one may.
func (v View) skipsEdition() bool {
	return v.hasData(func(data Data) bool { return data.InUse && !v.Edition.has(data) })
}

func (v View) hasData(such func(Data) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(v.Data)), such)
}

func (e Edition) has(data Data) bool {
	if !data.Revised {
		return true
	}
	return !e.Removed && e.Renamed == data.Renamed
}

// wants says whether the stored files ask for the data.
func (v View) wants(data Data) bool {
	isOff := v.File.Dropped || v.Unlisted
	if data.Optional && isOff {
		return false
	}
	return v.IsLiving() && v.Edition.has(data)
}

// Request is what an event asks for.
type Request int

// The requests that the judge tells apart.
const (
	Nothing Request = iota
	Write           // the user creates or changes the instance
	Delete
	EndNamespace // kcp deletes all instances, whatever protects them
	Edit         // the provider changes the blueprint
	EditWithConsent
	Confirm // the user ends a hold
	DeleteOrphans
	Restore
	ApplyToEmptyStorage
	WriteUnguarded // a release that reserves no names creates an instance
	FreeNames      // the provider frees the outside names that no instance has
)

// Step is an event, and what came of it.
type Step struct {
	Request  Request
	Rejected bool
	// Consents says that a Write accepts the loss of what it drops. A consent that an earlier write has left in the file is none.
	Consents bool
	// BacksUp says that the administrator saves the state from before the step.
	BacksUp bool
	// UsesBackup says that a restore is of that state.
	UsesBackup bool
	// HasOutage says that the host has failed for a while.
	HasOutage bool
	// Who is the instance of a user's request, and Warnings are those of its answer.
	Who      Who
	Warnings string
	// File is that of a Write, and Edition that of an edit.
	File          File
	Edition       Edition
	Before, After View
	// Sizes are all that were written in between, by the UID of the data.
	Sizes map[string][]int
	// Runs are in their order.
	Runs []Run
	// Unfinished says that krop has crashed, and has had no pass since.
	Unfinished bool
}
