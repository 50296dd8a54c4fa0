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
	// delivery only happens during a lag.
	delivery
)

var events = []event{
	// The user.
	{"drop", 0, editSpec(func(f *judge.File) { f.Dropped = true })},
	{"add", 0, editSpec(func(f *judge.File) { f.Dropped = false })},
	{"upgrade", delay, editSpec(func(f *judge.File) { f.Version = 1 })},
	{"grow", variant, editSpec(func(f *judge.File) { f.Size = 1 })},
	{"pause", delay, editFile(func(f *judge.File) { f.Paused = true })},
	{"resume", delay, editFile(func(f *judge.File) { f.Paused = false })},
	{"handwork", delay, workByHand},
	{"retain", safeguard, editFile(func(f *judge.File) { f.Policy = "Retain" })},
	{"orphan", safeguard | variant, editFile(func(f *judge.File) { f.Policy = "Orphan" })},
	{"unretain", incomparable, editFile(func(f *judge.File) { f.Policy = "" })},
	{"protect", safeguard, editFile(func(f *judge.File) { f.Protected = true })},
	{"unprotect", safeguard, editFile(func(f *judge.File) { f.Protected = false })},
	{"delete", 0, deleteInstance},
	{"apply", 0, applyLatestFile},
	{"confirm", incomparable, confirmRestore},

	// The provider.
	{"rename", 0, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Renamed = true })},
	{"rename-allowed", 0, editBlueprint(judge.EditWithConsent, func(e *judge.Edition) { e.Renamed = true })},
	{"remove", variant, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Removed = true })},
	{"remove-allowed", variant, editBlueprint(judge.EditWithConsent, func(e *judge.Edition) { e.Removed = true })},
	{"enlarge", 0, editBlueprint(judge.Edit, func(e *judge.Edition) { e.Enlarged = true })},
	{"republish", 0, applyLatestEdition},
	{"unlist", 0, setListed(false)},
	{"list", 0, setListed(true)},
	{"purge", incomparable, purgeOrphans},

	// The application.
	{"unready", delay | variant, becomeUnready},
	{"ready", delay, becomeReady},
	{"expand", expanding, expand},

	// The administrator. A history begins with two backups: one from before the instance was created, and one from after.
	{"backup", 0, backUp},
	{"restore", incomparable, func(p *position) *action { return restore(p, p.backup) }},
	{"restore-oldest", incomparable, func(p *position) *action { return restore(p, p.oldest) }},
	{"lose-storage", incomparable | variant, loseStorage},

	// The watches.
	{"catch-up", delay | delivery, catchUp},
	{"catch-up-data", delay | delivery, catchUpOnData},
}

// eventsAt leaves out the events of other shapes, and those of a lag if there is none.
func (s shape) eventsAt(p *position) (possible []*event) {
	var excluded trait
	if !s.expands {
		excluded |= expanding
	}
	if !p.view.Lagging {
		excluded |= delivery
	}
	for i := range events {
		if events[i].traits&excluded == 0 {
			possible = append(possible, &events[i])
		}
	}
	return possible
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
