package histories

import "go.opendefense.cloud/krop/test/histories/judge"

// event is something that can happen to an instance.
type event struct {
	name   string
	traits trait
	// action returns nil if the event can't happen, or would change nothing.
	action func(*position) *action
}

type trait int

const (
	// delay and safeguard mark the events that rules 2 and 3 leave out of a history, to compare the two.
	delay trait = 1 << iota
	safeguard
	// incomparable events rightly give a history another meaning if those are left out.
	incomparable
	// variant events are like another one. Only shorter histories and samples have them.
	variant
	// expanding only happens to a shape whose size follows the application.
	expanding
	// stepping only happens to a shape with a last step.
	stepping
	// delivery only happens during a lag.
	delivery
	// naming events only happen to shapes whose data is outside. Of the other events, these shapes only have the common ones.
	naming
	common
)

var events = []event{
	// The user.
	{"drop", 0, editSpec(func(f *judge.File) { f.Dropped = true })},
	{"drop-by-id", variant, dropping(byID)},
	{"slip", variant, dropping(never)},
	{"add", 0, editSpec(func(f *judge.File) { f.Dropped = false })},
	{"upgrade", delay | common, editSpec(func(f *judge.File) { f.Version = 1 })},
	{"grow", variant, editSpec(func(f *judge.File) { f.Size = 1 })},
	{"pause", delay, editFile(func(f *judge.File) { f.Paused = true })},
	{"resume", delay, editFile(func(f *judge.File) { f.Paused = false })},
	{"handwork", delay, workByHand},
	{"retain", safeguard, editFile(func(f *judge.File) { f.Policy = "Retain" })},
	{"orphan", safeguard | variant, editFile(func(f *judge.File) { f.Policy = "Orphan" })},
	{"unretain", incomparable, editFile(func(f *judge.File) { f.Policy = "" })},
	{"protect", safeguard | common, editFile(func(f *judge.File) { f.Protected = true })},
	{"unprotect", safeguard, editFile(func(f *judge.File) { f.Protected = false })},
	{"delete", common, deleteInstance},
	{"end-namespace", variant, endNamespace},
	{"apply", common, applyLatestFile},
	{"confirm", incomparable, confirmRestore},

	// The provider.
	{"rename", common, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Renamed = true })},
	{"rename-allowed", common, editBlueprint(judge.EditWithConsent, func(e *judge.Edition) { e.Renamed = true })},
	{"remove", variant, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Removed = true })},
	{"remove-allowed", variant, editBlueprint(judge.EditWithConsent, func(e *judge.Edition) { e.Removed = true })},
	{"enlarge", common, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Enlarged = true })},
	{"republish", 0, applyLatestEdition},
	{"unlist", common, setListed(false)},
	{"list", common, setListed(true)},
	{"purge", incomparable | common, purgeOrphans},

	// The application.
	{"unready", delay | variant, becomeUnready},
	{"ready", delay | common, becomeReady},
	{"expand", expanding, expand},

	// A last step.
	{"save", stepping, finishSteps(stepComplete)},
	{"fail", stepping, failJobs},
	{"lose-step", stepping, loseSteps},
	{"time-out", stepping | incomparable, timeOut}, // a success counts if krop sees it first, as it may after a pause

	// The administrator. A history begins with two backups: one from before the instance was created, and one from after.
	{"backup", 0, backUp},
	{"restore", incomparable, restoreBackup},
	{"restore-oldest", incomparable, func(p *position) *action { return restore(p, p.oldest) }},
	{"lose-storage", incomparable | variant, loseStorage},

	// The host.
	{"drop-unlisted", variant, during(ofLists, editSpec(func(f *judge.File) { f.Dropped = true }))},
	{"delete-unlisted", variant, during(ofLists, deleteInstance)},
	{"delete-unread", variant, during(ofReads, deleteInstance)},
	{"apply-unlisted", variant, during(ofLists, applyLatestFile)},
	{"purge-unlisted", incomparable | variant, during(ofLists, purgeOrphans)},
	{"restore-unlisted", incomparable | variant, during(ofLists, restoreBackup)},
	{"restore-unread", incomparable | variant, during(ofReads, restoreBackup)},

	// The watches.
	{"catch-up", delay | delivery, catchUp},
	{"catch-up-data", delay | delivery, catchUpOnData},

	// The users of three instances that can choose the same outside name.
	{"switch", naming, switchName(judge.Production)},
	{"tune", naming, tune},
	{"staging", naming, order(judge.Staging, judge.File{})},
	{"shared-staging", naming, orderUnguarded(judge.Staging)},
	{"switch-staging", naming, switchName(judge.Staging)},
	{"delete-staging", naming, cancel(judge.Staging)},
	{"stranger", naming, order(judge.Stranger, judge.File{})},
	{"stranger-beside", naming, order(judge.Stranger, judge.File{Switched: true})},
	{"shared-stranger", naming, orderUnguarded(judge.Stranger)},
	{"switch-stranger", naming, switchName(judge.Stranger)},
	{"delete-stranger", naming, cancel(judge.Stranger)},

	// Their provider, and krop.
	{"extend", naming, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Extended = true })},
	{"enlarge-slowly", naming, slowly(editBlueprint(judge.Edit, func(e *judge.Edition) { e.Enlarged = true }))},
	{"rename-slowly", naming, slowly(editBlueprint(judge.EditWithConsent, func(e *judge.Edition) { e.Renamed = true }))},
	{"finish", naming, finishRollout},
	{"rollback", naming, rollBack},
	{"free", naming, freeNames},
	{"sweep", naming, sweepNames},
}

// eventsAt leaves out the events of other shapes, and those of a lag if there is none.
func (s shape) eventsAt(p *position) (possible []*event) {
	var excluded trait
	if !s.expands {
		excluded |= expanding
	}
	if !s.hasLastStep {
		excluded |= stepping
	}
	if !p.view.Lagging {
		excluded |= delivery
	}
	for i := range events {
		if s.has(&events[i]) && events[i].traits&excluded == 0 {
			possible = append(possible, &events[i])
		}
	}
	return possible
}

func (s shape) has(e *event) bool {
	if s.isOutside {
		return e.traits&(naming|common) != 0
	}
	return e.traits&naming == 0
}

// eventNamed returns nil if there is none.
func eventNamed(name string) *event {
	for i := range events {
		if events[i].name == name {
			return &events[i]
		}
	}
	return nil
}
