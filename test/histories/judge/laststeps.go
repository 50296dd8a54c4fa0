package judge

// The violations of a resource with beforeDeletion.
const (
	DeletedUnsaved Violation = "8: data went with its instance before a last step had saved it"
	RanTwice       Violation = "8: a last step was created twice for one instance"
	RanForLiving   Violation = "8: a last step was created for an instance that is not being deleted"
	KeptSilently   Violation = "8: a last step has failed, and the Orphan does not say so"
	SavedNotGone   Violation = "5: data stays although its last step has succeeded"
)

// RunChange is what happens to the object of a last step.
type RunChange int

// Lost means that somebody other than krop has deleted it.
const (
	Started RunChange = iota
	Succeeded
	Lost
)

// Run is a change of a last step's object.
type Run struct {
	Change RunChange
	// Deleted and Data are the UIDs of the deleted instance, and of the data that the object names. Each is empty if there is none then.
	Deleted, Data string
}

// noteRuns comes before the checks, since data may go in the event that has saved it.
func (j *Judge) noteRuns(step Step) (found []Violation) {
	if step.Request == Restore { // the restored instance knows of no run
		j.ranFor = ""
		j.keepsRun = j.keepsRun || (step.Before.Saving && step.Before.File.Protected)
	}
	for _, run := range step.Runs {
		switch run.Change {
		case Started:
			found = append(found, j.checkStart(run))
			j.ranFor, j.keepsRun = run.Deleted, false
			j.noteSaving(run.Data, func(a *asked) { a.saving = true })
		case Succeeded:
			j.noteSaving(run.Data, func(a *asked) { a.saved = a.saving })
		case Lost:
			if j.unfinished { // after a crash, krop can't tell a lost object from one that it has not created yet
				j.ranFor = ""
			}
		}
	}
	return found
}

func (j *Judge) noteSaving(uid string, note func(*asked)) {
	a := j.asked[uid]
	note(&a)
	j.asked[uid] = a
}

func (j Judge) checkStart(run Run) Violation {
	switch run.Deleted {
	case "":
		return RanForLiving
	case j.ranFor:
		return RanTwice
	default:
		return ""
	}
}

// checkSaved is about the data that a last step reads. A drop, a consent and the deletion of an Orphan run no step. Neither does an
// edition without that data, which has no step either.
func (j Judge) checkSaved(step Step, uid string) Violation {
	a, before := j.asked[uid], step.Before.Data[uid]
	after, exists := step.After.Data[uid]
	hasEnded := step.Before.Saving && !step.After.Exists && !j.restored
	switch {
	case !before.Saved, a.unattached, a.dropped, a.consented, a.deletedAsOrphan, (before.Orphan || a.orphaned) && step.Before.Edition.Removed:
		return ""
	case !exists && !a.saved && !step.After.IsLiving():
		return DeletedUnsaved
	case !exists, !hasEnded, !a.saving, a.hadPolicy, step.Before.File.Protected, step.Unfinished:
		return ""
	case a.saved:
		return SavedNotGone
	case !after.Explained:
		return KeptSilently
	default:
		return ""
	}
}
