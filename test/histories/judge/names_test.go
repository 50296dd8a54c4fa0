package judge

import (
	"maps"
	"slices"
	"testing"
)

const firstName, secondName, renamedName Name = "old-first-true", "old-second-true", "new-first-true"

// outcome changes a step, whose After begins as its Before.
type outcome func(*Step)

func uses(name Name) outcome {
	return func(s *Step) {
		s.After.Instances[s.Who] = Instance{File: s.File, Exists: true, Ready: true, Uses: name}
		s.After.Databases[name] = Database{ID: string(name), Writer: s.Who}
	}
}

var (
	rejected   outcome = func(s *Step) { s.Rejected = true }
	switching  outcome = func(s *Step) { s.File.Switched = true }
	protecting outcome = func(s *Step) { s.File.Protected = true }
	tuning     outcome = func(s *Step) { s.File.Tuned = true }
	renaming   outcome = func(s *Step) { s.Edition.Renamed, s.After.Edition.Renamed = true, !s.Rejected }
	warned     outcome = func(s *Step) { s.Warnings = string(firstName + " " + secondName) }
	leaves     outcome = func(s *Step) { s.After.Instances[s.Who] = Instance{} }
	destroys   outcome = func(s *Step) { delete(s.After.Databases, firstName) }
)

func by(who Who, request Request, outcomes ...outcome) outcome {
	return func(s *Step) {
		s.Who, s.Request = who, request
		for _, each := range outcomes {
			each(s)
		}
	}
}

func TestTheRulesOfOutsideNames(t *testing.T) {
	left, shared := by(Production, Delete, leaves), by(Staging, WriteUnguarded, uses(firstName))
	for name, test := range map[string]struct {
		steps []outcome
		want  []Violation
	}{
		"a second instance is refused":  {[]outcome{by(Staging, Write, rejected)}, nil},
		"a second instance shares":      {[]outcome{by(Staging, Write, uses(firstName))}, []Violation{TakenAccepted, SharedData}},
		"a free name is refused":        {[]outcome{by(Stranger, Write, switching, rejected)}, []Violation{WriteRejected}},
		"the consumer returns":          {[]outcome{left, by(Staging, Write, uses(firstName))}, nil},
		"the consumer cannot return":    {[]outcome{left, by(Staging, Write, rejected)}, []Violation{WriteRejected}},
		"a stranger inherits":           {[]outcome{left, by(Stranger, Write, uses(firstName))}, []Violation{InheritedData}},
		"a stranger gets a freed name":  {[]outcome{left, by(Production, FreeNames), by(Stranger, Write, uses(firstName))}, nil},
		"the last user deletes":         {[]outcome{shared, left, by(Staging, Delete, leaves, destroys)}, nil},
		"one of two users deletes":      {[]outcome{shared, by(Staging, Delete, leaves, destroys)}, []Violation{OutsideDeleted}},
		"left data goes":                {[]outcome{left, destroys}, []Violation{OutsideDeleted}},
		"a switch warns":                {[]outcome{by(Production, Write, switching, warned, uses(secondName))}, nil},
		"a switch is silent":            {[]outcome{by(Production, Write, switching, uses(secondName))}, []Violation{SwappedSilently}},
		"a switch has no effect":        {[]outcome{by(Production, Write, switching, uses(firstName))}, []Violation{NotSwapped}},
		"a protected instance switches": {[]outcome{by(Production, Write, switching, protecting, uses(secondName))}, []Violation{SwapAccepted, Swapped}},
		"a rename has consent":          {[]outcome{by(Production, EditWithConsent, renaming, uses(renamedName))}, nil},
		"a rename lacks consent":        {[]outcome{by(Production, Edit, renaming, uses(renamedName))}, []Violation{SwapAccepted, Swapped}},
		"a rename is refused":           {[]outcome{by(Production, Edit, rejected, renaming)}, nil},
		"a harmless edit is refused":    {[]outcome{by(Production, Edit, rejected)}, []Violation{EditRejected}},
		"the profile renames":           {[]outcome{uses("old-first-false")}, []Violation{Swapped}},
		"a value is ignored, and lost":  {[]outcome{by(Production, Write, tuning, uses(firstName)), by(Production, Edit, uses(firstName))}, []Violation{ValueIgnored, ValueLost}},
	} {
		t.Run(name, func(t *testing.T) {
			var judge Names
			var step Step
			var got, found []Violation
			step.After.Databases = map[Name]Database{}
			uses(firstName)(&step)
			for _, next := range test.steps {
				step = Step{Before: step.After, After: step.After}
				step.After.Databases = maps.Clone(step.Before.Databases)
				next(&step)
				judge, found = judge.Next(step)
				got = append(got, found...)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
