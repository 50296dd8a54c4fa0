package judge

import "slices"

// Violation is a way to break a rule. It begins with the rule's number in test/README.md.
type Violation string

// The violations. Those that compare two histories, and Restless, are found by whoever runs the histories.
const (
	DeletedUnasked  Violation = "1: data was deleted without a request"
	TurnedBack      Violation = "1: data was turned back without a request"
	HandworkUndone  Violation = "1: work by hand was undone although nobody ended the pause"
	PasswordChanged Violation = "1: a password was replaced without a request"
	EditTookData    Violation = "1: an edit without consent took data out of a living instance"
	ReadyWithout    Violation = "1: the instance is ready without its data"
	DelayDeleted    Violation = "2: more is deleted than without the waits, pauses, lags and crashes"
	GuardDeleted    Violation = "3: more is deleted than without the safeguards"
	PolicyIgnored   Violation = "3: data was deleted against an accepted policy"
	ProtectedGone   Violation = "3: the deletion of a protected instance was accepted"
	ProtectedLost   Violation = "3: a provider's edit took protected data"
	KeptDeleted     Violation = "4: data was deleted that the status called kept"
	NotDeleted      Violation = "5: data stays that was asked to go"
	Forgotten       Violation = "5: data stays without an instance, an Orphan or a policy"
	Stuck           Violation = "5: the instance is stuck without a named way out"
	HeldInVain      Violation = "5: the instance is held without a restore, or after its confirmation"
	NotRecovered    Violation = "5: unchanged files are not ready after the storage was lost"
	Restless        Violation = "5: krop does not stop writing"
)

func (j Judge) check(step Step, found []Violation) []Violation {
	found = append(found, j.checkInstance(step), j.checkConfigs(step))
	for uid, before := range step.Before.Data {
		found = append(found, checkEdit(step, before), j.checkSaved(step, uid), checkVolume(step, uid))
		found = append(found, j.checkData(step, uid)...)
	}
	slices.Sort(found)
	return slices.DeleteFunc(slices.Compact(found), func(v Violation) bool { return v == "" })
}

func (j Judge) checkData(step Step, uid string) []Violation {
	a, before := j.asked[uid], step.Before.Data[uid]
	if a.unguarded {
		j.File = step.Before.File
		if step.Request == Restore {
			j.File = step.After.File
		}
	}
	after, exists := step.After.Data[uid]
	if !exists {
		return []Violation{j.checkDeletion(step, a, before)}
	}
	return []Violation{j.checkContent(a, before, after, step.Sizes[uid]), j.checkSurvivor(step, uid)}
}

func (j Judge) checkDeletion(step Step, a asked, data Data) Violation {
	isOrphan := data.Orphan && !data.InUse      // after a crash, data that was taken back may still have its Orphan
	hasStaleOrphan := a.dropped && j.unfinished // and then the status does not show it either
	includesOrphans := a.deleted || a.consented || hasStaleOrphan
	switch {
	case a.deletedAsOrphan, a.confirmed, !j.Counts(data):
		return ""
	case j.File.Policy != "" && data.KeptByPolicy, isOrphan && !includesOrphans, a.released && !hasStaleOrphan:
		return KeptDeleted
	case !a.toGo():
		return DeletedUnasked
	case step.After.File.Protected && step.Before.File.Protected && !a.dropped && !a.deleted && !a.unguarded:
		return ProtectedLost
	case j.File.Policy != "":
		return PolicyIgnored
	default:
		return ""
	}
}

// checkContent relies on the events: none asks for a smaller size, and only another size asks for another password.
func (j Judge) checkContent(a asked, before, after Data, written []int) Violation {
	hasShrunk := !slices.IsSorted(slices.Concat([]int{before.Size}, written, []int{after.Size}))
	switch {
	case a.confirmed, a.resumed, a.released, !j.Counts(before):
		return ""
	case before.Explained: // what a failed step has left follows the next order
		return ""
	case hasShrunk && before.Size == SizeByHand:
		return HandworkUndone
	case hasShrunk:
		return TurnedBack
	case after.Size == before.Size && after.Password != before.Password:
		return PasswordChanged
	default:
		return ""
	}
}

// checkEdit leaves out presumed data, which rejects no edit.
func checkEdit(step Step, data Data) Violation {
	if step.Request != Edit || step.Rejected || data.Presumed {
		return ""
	}
	wasUsed := data.InUse && step.Before.wants(data) && !step.Before.Held
	if wasUsed && !step.After.Edition.has(data) {
		return EditTookData
	}
	return ""
}

func (j Judge) checkSurvivor(step Step, uid string) Violation {
	if step.Unfinished || !step.After.isFree() {
		return ""
	}
	a, data := j.asked[uid], step.After.Data[uid]
	isWanted := step.After.wants(data)
	switch {
	case step.Request == Restore && step.After.Ready && j.Counts(data) && j.isSwapped(step, uid) && !j.unfinished && !j.isBackupUnfinished:
		return ReadyWithout
	case isWanted && step.After.Ready && !data.InUse:
		return ReadyWithout
	case isWanted, a.hadPolicy:
		return ""
	case !data.InUse && !data.Orphan:
		return Forgotten
	case step.After.File.Protected && (!a.dropped || !step.After.File.Dropped): // the instance keeps its revision
		return ""
	case a.toGo() && !data.Orphan && step.After.Ready, j.isPlainRequest(step, uid):
		return NotDeleted
	default:
		return ""
	}
}

// isSwapped says whether the step has put an object of the other edition in the place of data that was in use.
func (j Judge) isSwapped(step Step, uid string) bool {
	before := step.Before.Data[uid]
	if !before.Revised || !before.InUse || step.After.Data[uid].InUse {
		return false
	}
	for other, data := range step.After.Data {
		if j.asked[other].stray && !step.Before.HasApplication { // another instance is back with its own data, and the two share no child
			continue
		}
		if !step.Before.Data[other].InUse && data.Revised && data.InUse && data.Renamed != before.Renamed {
			return true
		}
	}
	return false
}

// isPlainRequest says whether the step asks to delete the data, and leaves krop no reason to make an orphan of it.
func (j Judge) isPlainRequest(step Step, uid string) bool {
	if step.Rejected || j.unfinished || !step.Before.isFree() {
		return false
	}
	a, data := j.asked[uid], step.Before.Data[uid]
	switch step.Request {
	case DeleteOrphans:
		return data.Orphan && !data.OfConsumer
	case Delete, EndNamespace:
		lacksBackup := data.Saved && data.Orphan // no last step can read it
		return !j.restored && !a.stray && !step.Before.File.Protected && !lacksBackup && !step.Before.lacksInputFor(data)
	default:
		return a.toGo() && data.InUse && step.Before.Ready && !j.restored
	}
}

func (j Judge) checkInstance(step Step) Violation {
	before, after := step.Before, step.After
	wasReady := before.Ready && before.isFree() && !j.unfinished && !before.skipsEdition()
	// Until its first pass after a restore, an instance shows no hold that a user could confirm.
	showsLate := j.unfinished && !slices.ContainsFunc(after.Holds, func(name string) bool { return slices.Contains(before.Holds, name) })
	mayBeHeld := (j.restored || j.leftProtected) && (step.Request != Confirm || showsLate || j.hadOutage)
	switch {
	case step.Request == Delete && before.File.Protected && !step.Rejected:
		return ProtectedGone
	case step.Unfinished:
		return ""
	case step.Request == ApplyToEmptyStorage && wasReady && !after.Ready:
		return NotRecovered
	case !after.Exists, after.File.Paused:
		return ""
	case after.Held && !mayBeHeld:
		return HeldInVain
	case after.NamesWayOut, after.Lagging, after.Saving:
		return ""
	case after.Deleting, !after.Ready && !after.Waiting:
		return Stuck
	default:
		return ""
	}
}
