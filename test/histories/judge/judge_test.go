package judge

import (
	"slices"
	"testing"
)

// change edits a view and its only data. Data without a name is gone.
type change func(*View, *Data)

var (
	gone      change = func(_ *View, d *Data) { d.Name = "" }
	orphaned  change = func(_ *View, d *Data) { d.InUse, d.Orphan = false, true }
	unused    change = func(_ *View, d *Data) { d.InUse = false }
	shrunk    change = func(_ *View, d *Data) { d.Size = 1 }
	byHand    change = func(_ *View, d *Data) { d.Size = SizeByHand }
	renewed   change = func(_ *View, d *Data) { d.Password++ }
	presumed  change = func(_ *View, d *Data) { d.Presumed = true }
	indirect  change = func(_ *View, d *Data) { d.Indirect = true }
	dropped   change = func(v *View, _ *Data) { v.File.Dropped = true }
	added     change = func(v *View, _ *Data) { v.File.Dropped = false }
	paused    change = func(v *View, _ *Data) { v.File.Paused = true }
	resumed   change = func(v *View, _ *Data) { v.File.Paused = false }
	retained  change = func(v *View, _ *Data) { v.File.Policy = "Retain" }
	protected change = func(v *View, _ *Data) { v.File.Protected = true }
	unlisted  change = func(v *View, _ *Data) { v.Unlisted = true }
	renamed   change = func(v *View, _ *Data) { v.Edition.Renamed = true }
	absent    change = func(v *View, _ *Data) { v.Exists = false }
	unready   change = func(v *View, _ *Data) { v.Ready = false }
	held      change = func(v *View, _ *Data) { v.Ready, v.Held, v.NamesWayOut, v.Holds = false, true, true, []string{"shop"} }
)

type told struct {
	request Request
	changes []change
}

func on(request Request, changes ...change) told { return told{request, changes} }

func violationsOf(steps []told) (all []Violation) {
	data := Data{Role: Role{Optional: true, Revised: true}, Name: "disk", Size: 3, InUse: true}
	j, view := Judge{}, View{Exists: true, Ready: true, Data: map[string]Data{"1": data}}
	for _, step := range steps {
		before := view
		for _, change := range step.changes {
			change(&view, &data)
		}
		view.Data = nil
		if data.Name != "" {
			view.Data = map[string]Data{"1": data}
		}
		var found []Violation
		j, found = j.Next(Step{Request: step.request, File: view.File, Consents: true, Before: before, After: view})
		all = append(all, found...)
	}
	return all
}

func TestWhatWasAskedForIsNoViolation(t *testing.T) {
	for name, steps := range map[string][]told{
		"a drop":                  {on(Write, dropped, gone)},
		"a drop during a pause":   {on(Write, paused), on(Write, dropped), on(Write, resumed, gone)},
		"an orphan after a pause": {on(Write, paused), on(Write, dropped), on(Write, resumed, orphaned)},
		"an edit with consent":    {on(EditWithConsent, renamed, gone)},
		"a deletion with orphans": {on(Nothing, unlisted, orphaned), on(Delete, absent, gone)},
		"a release":               {on(Write, retained), on(Delete, absent, unused)},
		"unguarded presumed data": {on(Nothing, presumed), on(Nothing, unlisted, gone)},
		"the end of a pause":      {on(Write, paused), on(Nothing, byHand), on(Write, resumed, shrunk)},
		"a confirmed restore":     {on(Restore), on(Confirm, shrunk)},
		"a hold after a restore":  {on(Restore, held)},
	} {
		if got := violationsOf(steps); len(got) > 0 {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestDataThatShrinksOnlyForAMomentIsTurnedBack(t *testing.T) {
	view := View{Exists: true, Ready: true, Data: map[string]Data{"1": {Size: 3, InUse: true}}}
	_, got := Judge{}.Next(Step{Before: view, After: view, Sizes: map[string][]int{"1": {1, 3}}})
	if !slices.Equal(got, []Violation{TurnedBack}) {
		t.Errorf("got %q", got)
	}
}

func TestEachViolationIsFound(t *testing.T) {
	for i, c := range []struct {
		want  Violation
		steps []told
	}{
		{DeletedUnasked, []told{on(Nothing, unlisted, gone)}},
		{DeletedUnasked, []told{on(Nothing, indirect), on(Write, dropped, gone)}},
		{DeletedUnasked, []told{on(Write, paused, dropped), on(Write, added), on(Write, resumed, gone)}},
		{DeletedUnasked, []told{on(Write, presumed, protected), on(Nothing, unlisted, gone)}},
		{DeletedUnasked, []told{on(Restore, held), on(Delete, absent, gone)}},
		{TurnedBack, []told{on(Restore, shrunk)}},
		{HandworkUndone, []told{on(Write, paused), on(Nothing, byHand), on(Restore, resumed, shrunk)}},
		{PasswordChanged, []told{on(Restore, renewed)}},
		{EditTookData, []told{on(Write, retained), on(Edit, renamed, unused)}},
		{ReadyWithout, []told{on(Nothing, orphaned)}},
		{PolicyIgnored, []told{on(Write, retained), on(Delete, absent, gone)}},
		{ProtectedGone, []told{on(Write, protected), on(Delete, absent, gone)}},
		{KeptDeleted, []told{on(Nothing, unlisted, orphaned), on(Write, dropped, gone)}},
		{NotDeleted, []told{on(Write, dropped, orphaned)}},
		{Forgotten, []told{on(Nothing, unlisted, unused)}},
		{Stuck, []told{on(Nothing, unready)}},
		{HeldInVain, []told{on(Write, held)}},
		{NotRecovered, []told{on(ApplyToEmptyStorage, held)}},
	} {
		if got := violationsOf(c.steps); !slices.Equal(got, []Violation{c.want}) {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}

func TestOnlyAHoldThatNobodyCouldSeeOutlastsAConfirmation(t *testing.T) {
	holding := func(name string) View {
		return View{Exists: true, Held: true, NamesWayOut: true, Holds: []string{name}}
	}
	for _, c := range []struct {
		crashed bool
		after   string
		want    []Violation
	}{{true, "nested", nil}, {true, "parent", []Violation{HeldInVain}}, {false, "nested", []Violation{HeldInVain}}} {
		j, _ := Judge{}.Next(Step{Request: Restore, After: holding("parent"), Unfinished: c.crashed})
		if _, got := j.Next(Step{Request: Confirm, Before: holding("parent"), After: holding(c.after)}); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
