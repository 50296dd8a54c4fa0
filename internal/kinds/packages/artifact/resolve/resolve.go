package resolve

import (
	"errors"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// maxSteps ends a search that only combines versions that it has already loaded. A step compares a version with a range.
	maxSteps = 500_000
	// stepsPerTry stands for the bookkeeping when a version is tried.
	stepsPerTry = 100
)

// ErrNotFound is what an Index returns for a version that doesn't exist.
var ErrNotFound = errors.New("not found")

// Index has the packages to choose from. Any error but ErrNotFound ends the search: an outage is no reason to take an older version.
type Index interface {
	// Tags is empty for a package that doesn't exist. Tags that are no versions are ignored.
	Tags(name string) ([]string, error)
	// Release returns the version with a tag or digest.
	Release(name, reference string) (Release, error)
	// Prefetch says that Release will probably be asked for this version. It doesn't wait.
	Prefetch(name, reference string)
}

// Installed is another root of the workspace.
type Installed struct {
	// Title names it in chains.
	Title string
	Root  Requirement
	// Releases are the root's and those of all its dependencies.
	Releases []Release
}

// Solution has one version of the root and of each package that it needs.
type Solution struct {
	// Releases has each after its dependencies, so the root is last.
	Releases []Release
	// PassedOver says why the root doesn't have the highest version of its range; nil if it has.
	PassedOver error
}

// Resolve returns the highest versions that meet all ranges; packages nearer to the root come first. The ranges of other roots count too,
// unless they are those of a release that the solution replaces. It fails with *Error, *budget.Over or an error of the index.
//
// A release to keep comes before all other versions of its package, if the index has its digest.
func Resolve(index Index, root Requirement, others []Installed, keep ...Release) (*Solution, error) {
	s := &search{index: index, keep: keep, chosen: map[string]*choice{}, tags: map[string][]candidate{}, loaded: map[Requirement]candidate{}, installed: map[string][]candidate{}}
	first, err := needsOf(nil, "", root)
	if err != nil {
		return nil, err
	}
	for _, other := range others {
		if err := s.addInstalled(other); err != nil {
			return nil, err
		}
	}
	failed, err := s.solve(first, false)
	if err != nil {
		return nil, err
	}
	if failed != nil {
		return nil, failed.problem
	}
	solution := &Solution{PassedOver: s.passedOver}
	if err := s.list(root.Name, solution, map[string]int{}); err != nil {
		return nil, err
	}
	return solution, nil
}

// search is a depth-first search with conflict-directed backjumping: a failure names the choices that caused it, and no other is changed.
type search struct {
	index  Index
	keep   []Release
	chosen map[string]*choice
	// others are the needs of the other roots, and installed their releases.
	others    []*need
	installed map[string][]candidate

	tags       map[string][]candidate
	loaded     map[Requirement]candidate
	prefetched []Requirement // and not loaded yet
	steps      int
	first      *Error
	passedOver error
}

func needsOf(by *choice, title string, requirements ...Requirement) (needs []*need, err error) {
	for _, r := range requirements {
		n := &need{Requirement: r, by: by, title: title}
		if n.versionRange, err = parseRange(r.Version); err != nil {
			return nil, fmt.Errorf("%s%s: %w", n.path(), r.Name, err)
		}
		needs = append(needs, n)
	}
	return needs, nil
}

func (s *search) addInstalled(other Installed) error {
	needs, err := needsOf(nil, other.Title, other.Root)
	if err != nil {
		return err
	}
	s.others = append(s.others, needs...)
	for _, release := range other.Releases {
		c, err := candidateOf(release)
		if err != nil {
			return err
		}
		if known := s.installed[release.Name]; !slices.ContainsFunc(known, func(k candidate) bool { return k.digest == c.digest }) {
			s.installed[release.Name] = append(known, c)
			slices.SortStableFunc(s.installed[release.Name], highestFirst)
		}
	}
	return nil
}

func candidateOf(release Release) (candidate, error) {
	version, err := ParseVersion(release.Version)
	if err != nil {
		return candidate{}, fmt.Errorf("%s: %w", release.Name, err)
	}
	return candidate{version: version, digest: release.Digest, release: &release}, nil
}

// solve meets the needs in their order. Once the root has all it needs, it goes on with the other roots: what only they need stays as
// it is installed. If it doesn't fail, s.chosen is the solution.
func (s *search) solve(queue []*need, ofOthers bool) (*failure, error) {
	var open []*need
	s.steps += len(queue)
	for _, n := range queue {
		switch c := s.chosen[n.Name]; {
		case c == nil && ofOthers && len(s.installed[n.Name]) == 0: // a root that has installed nothing yet
		case c == nil:
			open = append(open, n)
		case n.excludes(c.candidate):
			return violation(n, c), nil
		}
	}
	switch {
	case len(open) > 0:
		return s.choose(open, ofOthers)
	case !ofOthers:
		return s.solve(s.others, true)
	default:
		return nil, nil
	}
}

// choose tries the versions of the first package in the queue.
func (s *search) choose(queue []*need, ofOthers bool) (*failure, error) {
	name := queue[0].Name
	d := &decision{needs: slices.DeleteFunc(slices.Clone(queue), func(n *need) bool { return n.Name != name }), failure: newFailure(nil)}
	if err := s.offer(d, ofOthers); err != nil {
		return nil, err
	}
	for {
		c, more, err := s.next(d)
		if err != nil {
			return nil, err
		}
		if !more {
			break
		}
		failed, err := s.try(&choice{candidate: c, need: queue[0]}, queue, ofOthers)
		if err != nil || failed == nil {
			return nil, err
		}
		delete(s.chosen, name)
		if failed.blamed[name] == nil {
			return failed, nil
		}
		d.learn(failed)
		if isRoot := len(s.chosen) == 0; isRoot && s.passedOver == nil && s.kept(name) == nil {
			s.passedOver = fmt.Errorf("%s %s was passed over: %w", name, c.release.Version, failed.problem)
		}
	}
	failed := d.exhausted()
	if s.first == nil {
		s.first = failed.problem
	}
	return failed, nil
}

func (s *search) load(name string, c candidate) (candidate, error) {
	if s.steps += stepsPerTry; s.steps > maxSteps {
		return c, s.givenUp(errors.New("too many combinations of versions were tried: narrow the ranges"))
	}
	if c.release != nil {
		return c, nil
	}
	key := Requirement{Name: name, Version: c.reference()}
	if _, known := s.loaded[key]; !known {
		if len(s.loaded) >= budget.PackageTries.Default {
			return c, s.givenUp(budget.Limits{}.More(budget.PackageTries))
		}
		release, err := s.index.Release(name, key.Version)
		if err == nil {
			c, err = candidateOf(release)
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			return c, err
		}
		s.loaded[key] = c
	}
	if c = s.loaded[key]; c.release == nil {
		return c, ErrNotFound
	}
	return c, nil
}

func (s *search) givenUp(err error) error {
	if s.first == nil {
		return err
	}
	return fmt.Errorf("%w. The first problem: %s", err, s.first.Error())
}

func (s *search) try(c *choice, queue []*need, ofOthers bool) (*failure, error) {
	s.chosen[c.need.Name] = c
	if way := s.wayTo(c.need.Name, c, map[string]bool{}); way != nil {
		return cycle(way), nil
	}
	needs, err := needsOf(c, "", c.release.DependsOn...)
	if err != nil {
		return nil, err
	}
	return s.solve(slices.Concat(queue, needs), ofOthers)
}

// wayTo returns the choices that lead from one to a package; nil if none do.
func (s *search) wayTo(name string, from *choice, seen map[string]bool) []*choice {
	for _, r := range from.release.DependsOn {
		if r.Name == name {
			return []*choice{from}
		}
		if next := s.chosen[r.Name]; next != nil && !seen[r.Name] {
			seen[r.Name] = true
			if way := s.wayTo(name, next, seen); way != nil {
				return append([]*choice{from}, way...)
			}
		}
	}
	return nil
}

// list adds a package after its dependencies, and notes how many levels of those it has.
func (s *search) list(name string, solution *Solution, levels map[string]int) error {
	if _, listed := levels[name]; listed {
		return nil
	}
	release, below := s.chosen[name].release, 0
	for _, r := range release.DependsOn {
		if err := s.list(r.Name, solution, levels); err != nil {
			return err
		}
		below = max(below, levels[r.Name]+1)
	}
	levels[name], solution.Releases = below, append(solution.Releases, *release)
	return budget.Limits{}.Check(budget.PackageDepth, below)
}
