package judge

import (
	"slices"
	"strings"
)

// The violations that involve outside names, several instances or a rollback.
const (
	OutsideDeleted  Violation = "1: outside data was deleted that an instance uses, or that nobody asked to delete"
	Swapped         Violation = "1: an instance got another outside name without a request"
	ConsentReused   Violation = "1: after a crash, one consent changed an outside name twice"
	SwappedSilently Violation = "1: a user's edit changed an outside name without a warning that has both names"
	SwapAccepted    Violation = "1: a change of an outside name was accepted despite protection, or without consent"
	ValueLost       Violation = "1: an edit of the blueprint changed what a user has written"
	NotSwapped      Violation = "5: an instance is ready with another outside name than was asked for"
	ValueIgnored    Violation = "5: a field has no effect, and no condition names it"
	SharedData      Violation = "6: an instance got the data that another one uses"
	TakenAccepted   Violation = "6: a request for the name that another instance has was accepted"
	InheritedData   Violation = "6: an instance got the data that another consumer has left"
	WriteRejected   Violation = "7: a harmless request of a user was rejected"
	EditRejected    Violation = "7: a harmless edit or rollback was rejected"
)

// Names judges what happens to data under outside names. The zero value is the beginning of a history. It is never changed.
type Names struct {
	asked [Instances]nameRequest
	// freed are the names that the provider has freed, and that nobody has taken since.
	freed []Name
	// mixed is the ID of a database that two consumers have shared. No rule says which of them may come back to it.
	mixed string
	// unwritten are the names that a crash has kept from their child. krop can't tell afterwards whether they got data.
	unwritten []choice
}

// choice is the one of two names that an instance's file has.
type choice struct {
	who      Who
	switched bool
}

// nameRequest is what allows the next change of an instance's outside name.
type nameRequest struct {
	byUser, byProvider bool
	// interrupted says that krop has crashed while it was using the provider's consent.
	interrupted bool
	// warnings are those that the user has got for it.
	warnings string
}

// Next returns the judge after a step, and the rules that the step has broken.
func (n Names) Next(step Step) (Names, []Violation) {
	found := []Violation{n.checkAnswer(step)}
	if !step.Rejected {
		n.note(step)
	}
	for name := range step.Before.Databases {
		found = append(found, checkDatabase(step, name))
	}
	for who := range Who(Instances) {
		before, after := step.Before.Instances[who], step.After.Instances[who]
		found = append(found, checkStatus(step, who))
		if after.Uses != "" && after.Uses != before.Uses {
			found = append(found, n.checkNewName(step, who), n.asked[who].checkSwap(before, after))
		}
		_, isMade := step.After.Databases[after.Uses]
		if step.Unfinished && after.Exists && (!isMade || !after.Uses.fitsFile(after.File)) {
			n.unwritten = append(slices.Clip(n.unwritten), choice{who, after.File.Switched})
		}
		if step.Unfinished && after.hasData() && !after.Uses.fitsFile(after.File) { // nor whether the child has left its present name
			n.unwritten = append(slices.Clip(n.unwritten), choice{who, !after.File.Switched})
		}
		if step.Unfinished && step.Request == Write && who == step.Who && step.switchesName() { // the reservations come before the instance is stored
			n.unwritten = append(slices.Clip(n.unwritten), choice{who, true}, choice{who, false})
		}
		n.asked[who].interrupted = step.Unfinished && (n.asked[who].interrupted || n.asked[who].byProvider)
		if !after.Exists || after.Uses != before.Uses {
			n.asked[who] = n.asked[who].remaining(after, step.After.Edition)
		}
	}
	n.freed = slices.DeleteFunc(slices.Clone(n.freed), func(name Name) bool { return len(step.After.usersOf(name)) > 0 })
	slices.Sort(found)
	return n, slices.DeleteFunc(slices.Compact(found), func(v Violation) bool { return v == "" })
}

func (n *Names) note(step Step) {
	switch step.Request {
	case Write:
		if step.switchesName() && !step.File.Protected {
			n.asked[step.Who].byUser = true
		}
		n.asked[step.Who].warnings += step.Warnings
	case EditWithConsent:
		for who := range n.asked {
			n.asked[who].byProvider = true
		}
	case WriteUnguarded:
		if step.Who == Stranger {
			n.mixed = step.Before.Databases[step.Before.Instances[Production].Uses].ID
		}
	case FreeNames:
		for name := range step.Before.Databases {
			if !slices.ContainsFunc(step.Before.Instances[:], func(i Instance) bool { return i.Uses == name }) {
				n.freed = append(slices.Clip(n.freed), name)
			}
		}
	}
}

// remaining leaves the requests that the instance's new name does not fulfil.
func (r nameRequest) remaining(instance Instance, edition Edition) nameRequest {
	if !instance.hasData() {
		return nameRequest{}
	}
	r.byUser = r.byUser && !instance.Uses.fitsFile(instance.File)
	r.byProvider = r.byProvider && !instance.Uses.fitsEdition(edition)
	return r
}

// switchesName is false for an edit that returns to the name which the child still has.
func (s Step) switchesName() bool {
	before := s.Before.Instances[s.Who]
	return before.hasData() && before.File.Switched != s.File.Switched && !before.Uses.fitsFile(s.File)
}

func (r nameRequest) checkSwap(before, after Instance) Violation {
	isWarned := strings.Contains(r.warnings, string(before.Uses)) && strings.Contains(r.warnings, string(after.Uses))
	switch {
	case !before.hasData(), r.byProvider:
		return ""
	case !r.byUser && r.interrupted:
		return ConsentReused
	case !r.byUser:
		return Swapped
	case !isWarned:
		return SwappedSilently
	default:
		return ""
	}
}

func (n Names) checkNewName(step Step, who Who) Violation {
	name := step.After.Instances[who].Uses
	database, existed := step.Before.Databases[name]
	isSame := existed && database.ID == step.After.Databases[name].ID
	switch {
	case step.Request == WriteUnguarded && step.Who == who:
		return ""
	case len(step.After.usersOf(name)) > 1:
		return SharedData
	case isSame && database.ID != n.mixed && !n.mayHave(who, name, database):
		return InheritedData
	default:
		return ""
	}
}

func (n Names) mayHave(who Who, name Name, database Database) bool {
	return who.hasConsumerOf(database.Writer) || slices.Contains(n.freed, name)
}

// checkDatabase lets a database go only with the last instance that has its name.
func checkDatabase(step Step, name Name) Violation {
	if step.Before.Databases[name].ID == step.After.Databases[name].ID {
		return ""
	}
	isAsked := false
	for who, before := range step.Before.Instances {
		if before.Uses != name {
			continue
		}
		if after := step.After.Instances[who]; before.IsLiving() && after.IsLiving() && after.Uses == name {
			return OutsideDeleted
		}
		isAsked = true
	}
	if !isAsked {
		return OutsideDeleted
	}
	return ""
}

func checkStatus(step Step, who Who) Violation {
	before, after := step.Before.Instances[who], step.After.Instances[who]
	switch {
	case !after.Exists:
		return ""
	case step.isEdit() && before.File != after.File:
		return ValueLost
	case step.Unfinished:
		return ""
	case after.Deleting:
		return Stuck
	case after.Waiting, after.NamesWayOut:
		return ""
	case !after.Ready:
		return Stuck
	case !after.Uses.fitsFile(after.File):
		return NotSwapped
	case step.After.RollingOut, after.RejectsEdition:
		return ""
	case !after.Uses.fitsEdition(step.After.Edition):
		return NotSwapped
	case after.File.Tuned && !after.IsTuned && !after.ReportsTuning:
		return ValueIgnored
	default:
		return ""
	}
}
