package resolve

import (
	"slices"
)

// failure says why the current choices lead to no solution.
type failure struct {
	problem *Error
	// blamed has the packages whose choice has a part in it.
	blamed map[string]*blame
}

// blame is the part of one choice in a failure.
type blame struct {
	// dependencies says that what the version depends on has a part.
	dependencies bool
	// violated are needs that the version doesn't meet.
	violated []*need
}

func newFailure(problem *Error) *failure {
	return &failure{problem: problem, blamed: map[string]*blame{}}
}

func (f *failure) blame(name string, part blame) {
	if f.blamed[name] == nil {
		f.blamed[name] = &blame{}
	}
	whole := f.blamed[name]
	whole.dependencies = whole.dependencies || part.dependencies
	for _, n := range part.violated {
		if !slices.ContainsFunc(whole.violated, func(known *need) bool { return known.Version == n.Version }) {
			whole.violated = append(whole.violated, n)
		}
	}
}

func (f *failure) blameWhoHas(n *need) {
	if n.by != nil {
		f.blame(n.by.need.Name, blame{dependencies: true})
	}
}

// violation is the failure if a need comes up that an earlier choice doesn't meet.
func violation(n *need, earlier *choice) *failure {
	f := newFailure(unmet([]*need{earlier.need, n}, []candidate{earlier.candidate}))
	f.blame(n.Name, blame{violated: []*need{n}})
	f.blameWhoHas(n)
	return f
}

// cycle is the failure if each choice depends on the next, and the last on the first.
func cycle(way []*choice) *failure {
	nearest := slices.Index(way, slices.MinFunc(way, func(a, b *choice) int { return len(a.need.path()) - len(b.need.path()) }))
	way = slices.Concat(way[nearest:], way[:nearest])
	f, chain := newFailure(nil), way[0].need.path()
	for _, c := range way {
		f.blame(c.need.Name, blame{dependencies: true})
		chain += c.release.Name + " " + c.release.Version + " -> "
	}
	name := way[0].need.Name
	f.problem = &Error{Reason: Cycle, Name: name, Chains: []string{chain + name}}
	return f
}

// decision is the choice among the versions of one package.
type decision struct {
	needs      []*need
	candidates []candidate
	// closed says that nothing can be added to the candidates, and unlisted that the tags are still to be added.
	closed, unlisted bool
	tried            int
	// failed counts the versions that were chosen in vain.
	failed int
	// lessons are sets of needs that came up later. A version that violates all of a set would fail as the one before did.
	lessons [][]*need
	// failure sums up those of the versions that were tried, and violated has all needs that these didn't meet.
	failure  *failure
	violated []*need
}

// next adds its comparisons to the steps.
func (d *decision) next(steps *int) (candidate, bool) {
	for d.tried < len(d.candidates) {
		c := d.candidates[d.tried]
		*steps += len(d.needs) + len(d.violated)
		if d.tried++; !d.excludes(c) {
			return c, true
		}
	}
	return candidate{}, false
}

func (d *decision) excludes(c candidate) bool {
	meets := func(n *need) bool { return !n.excludes(c) }
	return slices.ContainsFunc(d.needs, func(n *need) bool { return n.excludes(c) }) ||
		slices.ContainsFunc(d.lessons, func(lesson []*need) bool { return !slices.ContainsFunc(lesson, meets) })
}

// learn takes a failure in which this package is blamed.
func (d *decision) learn(f *failure) {
	d.failed++
	own := f.blamed[d.needs[0].Name]
	for name, part := range f.blamed {
		if part != own {
			d.failure.blame(name, *part)
		}
	}
	if !own.dependencies {
		d.lessons = append(d.lessons, own.violated)
	}
	if len(own.violated) == 0 && d.failure.problem == nil {
		d.failure.problem = f.problem
	}
	d.violated = append(d.violated, own.violated...)
	for _, n := range own.violated {
		d.addNamedBy(n)
	}
}

// addNamedBy adds the version or digest that a need names, since the list of tags may lack it.
func (d *decision) addNamedBy(n *need) (namesOne bool) {
	named, namesOne := n.only()
	if namesOne && !d.closed && !slices.ContainsFunc(d.candidates, func(c candidate) bool { return c.reference() == named.reference() }) {
		d.candidates = append(slices.Clip(d.candidates), named)
	}
	return namesOne
}

// dropLast removes the candidate that next has returned, which doesn't exist.
func (d *decision) dropLast() {
	d.tried--
	d.candidates = slices.Delete(d.candidates, d.tried, d.tried+1)
}

// exhausted is the failure after the last candidate.
func (d *decision) exhausted() *failure {
	for _, n := range d.needs {
		d.failure.blameWhoHas(n)
	}
	if d.failure.problem == nil {
		d.failure.problem = unmet(slices.Concat(d.needs, d.violated), d.candidates)
	}
	return d.failure
}
