package judge

import "slices"

// checkAnswer knows requests that must be accepted, and those that must be rejected. Any other may get either answer.
func (n Names) checkAnswer(step Step) Violation {
	switch {
	case !step.Rejected && step.isForbidden():
		return SwapAccepted
	case !step.Rejected && step.asksForUsedName():
		return TakenAccepted
	case !step.Rejected, !n.isHarmless(step):
		return ""
	case step.isEdit():
		return EditRejected
	default:
		return WriteRejected
	}
}

func (s Step) isEdit() bool { return s.Request == Edit || s.Request == EditWithConsent }

// isForbidden leaves out a waiting instance, whose next name is not known yet. Its child must still keep the present one.
func (s Step) isForbidden() bool {
	switch s.Request {
	case Write:
		return s.switchesName() && s.File.Protected && !s.Before.Instances[s.Who].Waiting
	case Edit:
		return slices.ContainsFunc(s.Before.Instances[:], func(i Instance) bool {
			return s.renames(i) && i.Uses.fitsEdition(s.Before.Edition) && !i.Waiting
		})
	default:
		return false
	}
}

// asksForUsedName is only sure of the name if nothing waits for an application, and the instance can't be on an earlier edition.
func (s Step) asksForUsedName() bool {
	own := s.Before.Instances[s.Who]
	isChoice := s.switchesName() || !own.Exists
	mayBeBehind := s.Before.RollingOut || s.renamedSince(own)
	if s.Request != Write || !isChoice || s.Before.HasApplication || mayBeBehind {
		return false
	}
	return slices.ContainsFunc(s.Before.Instances[:], func(i Instance) bool {
		return i.hasData() && i.Uses.fitsFile(s.File) && i.Uses.fitsEdition(s.Before.Edition) && i.Uses.fitsProfile(s.Before)
	})
}

func (s Step) renamedSince(i Instance) bool {
	return i.hasData() && !i.Uses.fitsEdition(s.Before.Edition)
}

func (s Step) renames(i Instance) bool { return i.hasData() && !i.Uses.fitsEdition(s.Edition) }

func (n Names) isHarmless(step Step) bool {
	before := step.Before.Instances[step.Who]
	switch step.Request {
	case Write:
		return !before.Deleting && n.isHarmlessWrite(step, before)
	case Delete:
		return !before.File.Protected
	case Edit:
		isBetweenRevisions := slices.ContainsFunc(n.asked[:], func(r nameRequest) bool { return r.interrupted })
		// A rollback that only undoes its own part of a name still asks for the part that the profile has changed.
		asksForOtherName := func(i Instance) bool {
			return i.hasData() && step.Edition.Renamed != step.Before.Edition.Renamed && !i.Uses.fitsProfile(step.Before)
		}
		instances := step.Before.Instances[:]
		return !isBetweenRevisions && !slices.ContainsFunc(instances, step.renames) && !slices.ContainsFunc(instances, asksForOtherName)
	default:
		return step.Request == EditWithConsent
	}
}

func (n Names) isHarmlessWrite(step Step, before Instance) bool {
	switch {
	case before.hasData() && before.Uses.fitsFile(step.File):
		// After a change by the provider, the same file wants another name, which may be taken. A protected instance must not ask for it.
		isSettled := before.Uses.fitsEdition(step.Before.Edition) && before.Uses.fitsProfile(step.Before)
		asksForThatName := step.File.Protected && step.File.Switched != before.File.Switched
		return isSettled || (!asksForThatName && n.isAvailable(step))
	case before.hasData() && step.File.Protected:
		return false
	default:
		return n.isAvailable(step)
	}
}

// isAvailable says whether the name in a file is the user's to take, with any edition and profile.
func (n Names) isAvailable(step Step) bool {
	for who, other := range step.Before.Instances {
		wantsIt := other.Exists && other.File.Switched == step.File.Switched
		hasIt := other.Uses != "" && other.Uses.fitsFile(step.File)
		if Who(who) != step.Who && (wantsIt || hasIt) {
			return false
		}
	}
	for _, begun := range n.unwritten {
		if begun.switched == step.File.Switched && !step.Who.hasConsumerOf(begun.who) {
			return false
		}
	}
	for name, database := range step.Before.Databases {
		isOwn := database.ID != n.mixed && n.mayHave(step.Who, name, database)
		if name.fitsFile(step.File) && !isOwn {
			return false
		}
	}
	return true
}
