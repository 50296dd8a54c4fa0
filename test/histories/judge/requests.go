package judge

import "maps"

// Judge remembers what was asked for. It is a value: Next returns another one, so that histories can branch.
type Judge struct {
	// File and Edition are the latest that krop has accepted.
	File    File
	Edition Edition

	asked      map[string]asked // by the UID of the data
	atBackup   map[string]asked
	restored   bool
	unfinished bool
	// hasConsent says that an edit had one. Its revision keeps that for an instance that gets it late.
	hasConsent bool
	// isBackupUnfinished says that the backup was made before krop had stored the UIDs of the children.
	isBackupUnfinished bool
	// hadOutage says that the host has failed during the last step.
	hadOutage bool
	// leftProtected says that an instance has gone whose safeguard has kept its data as an orphan.
	leftProtected bool
	// ranFor is the UID of the instance whose last step was created most recently.
	ranFor string
	// keepsRun says that a protection has kept the object of a last step through a restore.
	keepsRun bool
}

// asked is what people have asked for one object with data.
type asked struct {
	// Each of these is a request to delete it.
	dropped, deleted, consented, deletedAsOrphan bool
	// confirmed lets a restored instance do to it what its files say.
	confirmed bool
	// resumed lets krop undo the work by hand.
	resumed bool
	// released says that it has left the instance under a policy that keeps it.
	released bool
	// hadPolicy says that such a policy has applied to it at some time.
	hadPolicy bool
	// mayLackPolicy says that a restore has come before that policy was sure to have reached it.
	mayLackPolicy bool
	// unguarded says that a restored instance has made it, which lacks the safeguards of the latest file, or that these came
	// while it was stray, or after both its removal and the deletion of its instance.
	unguarded bool
	// stray says that its instance has gone, or was restored without it, and that none has taken it back.
	stray bool
	// saving says that a last step has begun to save it since a living instance has used it, and saved that this has succeeded.
	saving, saved bool
	// unattached says that it was made beside the data of a server, which has not named it since. Nothing can have written to it.
	unattached bool
	// orphaned says that it is an orphan, or was one when the deletion of its instance began.
	orphaned bool
}

func (a asked) toGo() bool { return a.dropped || a.deleted || a.consented || a.deletedAsOrphan }

// SizeByHand is the size that work by hand gives to data. No file asks for as much.
const SizeByHand = 9

// Next judges a step.
func (j Judge) Next(step Step) (Judge, []Violation) {
	earlier := j.asked
	j.asked = map[string]asked{}
	maps.Copy(j.asked, earlier)
	if step.BacksUp {
		j.atBackup = earlier
	}
	if !step.Rejected {
		j.noteRequest(step)
	}
	ofRuns := j.noteRuns(step)
	violations := j.check(step, ofRuns)
	j.noteResult(step)
	return j, violations
}

func (j *Judge) noteRequest(step Step) {
	policy := j.File.Policy
	switch step.Request {
	case Write:
		j.File = step.File
	case Edit, EditWithConsent:
		j.Edition = step.After.Edition
		j.hasConsent = j.hasConsent || step.Request == EditWithConsent
	case Restore, ApplyToEmptyStorage:
		j.restored = true
		awaitsData := step.Before.File.Paused && step.Before.hasData(func(data Data) bool { return !data.InUse })
		if j.unfinished || step.Before.Held || awaitsData { // the latest safeguards may not have reached any child, and then nothing can show them
			j.File.Protected, j.File.Policy = step.After.File.Protected, step.After.File.Policy
		}
	case Confirm:
		j.File = step.Before.File
	}
	for uid, data := range step.Before.Data {
		a := j.asked[uid].after(step, data)
		if j.File.Policy != "" {
			a.hadPolicy = true
		}
		if step.Request == Restore && policy != "" && j.File.Policy == "" {
			a.mayLackPolicy = true
		}
		if then := j.atBackup[uid]; step.UsesBackup && then.deleted && a.stray { // the deletion goes on
			a.deleted, a.saving, a.saved = true, then.saving, then.saved
		}
		if _, stays := step.After.Data[uid]; !stays && data.Orphan && j.unfinished && j.asked[uid].deleted {
			a.deleted = true // a crash has delayed the end of that deletion, and a new instance does not take the orphan
		}
		j.asked[uid] = a
	}
}

func (a asked) after(step Step, data Data) asked {
	before := step.Before
	switch step.Request {
	case Write:
		isOnItsWay := a.dropped && before.Deleting && !a.hadPolicy
		a.unguarded = isOnItsWay || (a.stray && before.Exists && (a.unguarded || !a.hadPolicy || a.mayLackPolicy))
		if step.Unfinished && before.IsLiving() && !before.wants(data) && step.After.wants(data) { // it may have been taken back
			a.released = false
		}
		if before.File.Dropped && !step.File.Dropped && !before.Unlisted { // the request stands until the data is wanted again
			a.dropped = false
		} else if step.File.Dropped && step.Consents && isDroppedBy(step, data) {
			a.dropped = true
		}
		if before.File.Paused && !step.File.Paused {
			a.resumed = data.Size == SizeByHand
		}
		if !before.Exists && !before.Saving { // a nested instance may still be on its way out
			a.deleted = false
		}
	case Delete:
		a.deleted = !before.Held && !a.released
	case EndNamespace:
		isHeld := before.Held && !data.OfFreeInstance // kcp deletes a nested instance by itself
		a.deleted = !isHeld && !a.released && !before.File.Protected
	case EditWithConsent:
		if !step.After.Edition.has(data) && !a.released {
			a.consented = true
		}
	case DeleteOrphans:
		if data.Orphan {
			a.deletedAsOrphan = true
		}
	case Confirm:
		a.confirmed = true
	case Restore:
		a.confirmed = false
		a.resumed = a.resumed || before.Deleting // a pause that begins during a deletion is noted on no child
	}
	return a
}

// isDroppedBy says whether a file without the optional data is what takes this data out of the instance.
func isDroppedBy(step Step, data Data) bool {
	wasOn := step.Before.IsLiving() && !step.Before.File.Dropped && !step.Before.Unlisted
	return wasOn && data.Optional && !data.Indirect
}

func (j *Judge) noteResult(step Step) {
	if step.BacksUp {
		j.isBackupUnfinished = j.unfinished
	}
	j.unfinished = step.Unfinished
	j.hadOutage = step.HasOutage
	hasOrphanOfPolicy := j.File.Policy != "" && step.Request == EndNamespace && step.After.hasData(func(data Data) bool { return data.Orphan })
	if !step.After.Exists && (j.File.Protected || hasOrphanOfPolicy) {
		j.leftProtected = true
	}
	for uid, data := range step.After.Data {
		a, isKnown := j.asked[uid]
		lacksSafeguards := step.After.File.Policy != j.File.Policy || step.After.File.Protected != j.File.Protected
		if !isKnown {
			a.unguarded = lacksSafeguards
			a.unattached = data.Bypassed
			a.deleted = step.After.Deleting                             // a nested instance has made it while its parent was paused
			a.consented = j.hasConsent && !step.After.Edition.has(data) // an instance on an earlier revision has made it
			// An operator has made it for a child whose deletion this write has asked for.
			a.dropped = step.Request == Write && step.File.Dropped && step.Consents && isDroppedBy(step, data)
		}
		a.orphaned = data.Orphan || (a.orphaned && step.After.Deleting)
		if data.Attached {
			a.unattached = false
		}
		if a.stray && data.InUse && step.Request != Restore {
			a.unguarded, a.mayLackPolicy = a.unguarded && lacksSafeguards, false
		}
		isForgotten := step.Request == Restore && step.Before.Data[uid].InUse
		a.stray = !data.InUse && (a.stray || !step.After.Exists || isForgotten)
		if j.File.Policy != "" || data.KeptByPolicy {
			a.hadPolicy = true
		}
		staysReleased := a.released && step.After.Held // a held instance lists it, and has not taken it back
		if !step.Unfinished && !staysReleased {
			// After a crash, the status may lack data that the instance has taken, until its next pass gets that far.
			// A nested instance may still be on its way out, with its last step.
			hasLeft := step.Before.Data[uid].InUse && !step.After.Saving
			showsRelease := a.released || hasLeft || step.After.isFree()
			a.released = a.hadPolicy && !data.InUse && !data.Orphan && showsRelease
		}
		if !step.Unfinished && step.After.isFree() && step.After.wants(data) {
			a.dropped = false
		}
		// A step goes on after a restore until the sweep removes its object. That of a nested instance goes on beside a new parent.
		stepGoesOn := step.After.Saving || j.keepsRun || (step.Request == Restore && step.Unfinished)
		if step.After.IsLiving() && !stepGoesOn {
			a.saving, a.saved = false, false
		}
		if data.Size != SizeByHand {
			a.resumed = false
		}
		j.asked[uid] = a
	}
}

// HasConsent says whether the provider has allowed the loss of the data with this UID.
func (j Judge) HasConsent(uid string) bool { return j.asked[uid].consented }

// IsDropped says whether the user has allowed that.
func (j Judge) IsDropped(uid string) bool { return j.asked[uid].dropped }

// Counts says whether krop has to treat the object as data now.
func (j Judge) Counts(data Data) bool {
	return !data.Presumed || j.File.Protected || j.File.Policy != ""
}
