package judge

import (
	"slices"
	"testing"
)

func TestLastStepsAreJudged(t *testing.T) {
	data := Data{Role: Role{Saved: true}, InUse: true}
	kept := func(explained bool) View {
		return View{Data: map[string]Data{"1": {Role: data.Role, Orphan: true, Explained: explained}}}
	}
	living := View{Exists: true, Ready: true, Data: map[string]Data{"1": data}}
	saving := View{Exists: true, Deleting: true, Saving: true, Data: living.Data}
	started, succeeded := Run{Started, "instance", "1"}, Run{Succeeded, "instance", "1"}
	deletion := Step{Request: Delete, After: saving, Runs: []Run{started}}
	crash := Step{Request: Delete, After: saving, Runs: []Run{started}, Unfinished: true}
	again := Step{After: saving, Runs: []Run{{Change: Lost}, started}}
	for name, c := range map[string]struct {
		want  []Violation
		steps []Step
	}{
		"data goes after a success":     {nil, []Step{deletion, {Runs: []Run{succeeded}}}},
		"data stays after a failure":    {nil, []Step{deletion, {After: kept(true)}}},
		"a step is lost during a crash": {nil, []Step{crash, again}},
		"data goes after a failure":     {[]Violation{DeletedUnsaved}, []Step{deletion, {}}},
		"data goes without a step":      {[]Violation{DeletedUnsaved}, []Step{{Request: Delete}}},
		"data stays after a success":    {[]Violation{SavedNotGone}, []Step{deletion, {After: kept(true), Runs: []Run{succeeded}}}},
		"the Orphan has no reason":      {[]Violation{KeptSilently}, []Step{deletion, {After: kept(false)}}},
		"a lost step is created again":  {[]Violation{RanTwice}, []Step{deletion, again}},
		"a living instance has a step":  {[]Violation{RanForLiving}, []Step{{After: living, Runs: []Run{{Change: Started, Data: "1"}}}}},
		"the wait outlasts the step":    {[]Violation{Stuck}, []Step{deletion, {After: View{Exists: true, Deleting: true, Data: living.Data}}}},
	} {
		var got, found []Violation
		j, before := Judge{}, living
		for _, step := range c.steps {
			step.Before, before = before, step.After
			j, found = j.Next(step)
			got = append(got, found...)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDataNeedsALastStepOnceItsServerHasNamedIt(t *testing.T) {
	with := func(data Data) View {
		data.Role, data.InUse = Role{Saved: true, Served: true}, true
		return View{Exists: true, Ready: true, Data: map[string]Data{"1": data}}
	}
	bypassed, attached := with(Data{Bypassed: true}), with(Data{Attached: true})
	for name, c := range map[string]struct {
		views []View
		want  []Violation
	}{
		"never":            {[]View{bypassed}, nil},
		"by now":           {[]View{bypassed, attached}, []Violation{DeletedUnsaved}},
		"earlier":          {[]View{bypassed, attached, bypassed}, []Violation{DeletedUnsaved}},
		"without a server": {[]View{with(Data{})}, []Violation{DeletedUnsaved}},
	} {
		j, before := Judge{}, View{}
		for _, view := range c.views {
			j, _ = j.Next(Step{Before: before, After: view})
			before = view
		}
		if _, got := j.Next(Step{Request: Delete, Before: before}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
