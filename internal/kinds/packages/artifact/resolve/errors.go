package resolve

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Reason says why there is no solution.
type Reason string

// The reasons.
const (
	Missing  Reason = "Missing"
	Conflict Reason = "Conflict"
	Cycle    Reason = "Cycle"
)

// maxShown keeps messages readable.
const maxShown = 8

// Error says that no choice of versions meets all requirements.
type Error struct {
	Reason Reason
	// Name is that of the package that can't be had.
	Name string
	// Chains lead from a root to each requirement that has a part in it.
	Chains []string
	// Versions are those that exist, highest first.
	Versions []string
}

// Error implements error.
func (e *Error) Error() string {
	chains := shown(e.Chains, "; ")
	switch {
	case e.Reason == Cycle:
		return fmt.Sprintf("%s depends on itself: %s", e.Name, chains)
	case e.Reason == Conflict:
		return fmt.Sprintf("no version of %s meets all ranges: %s", e.Name, chains)
	case len(e.Versions) == 0:
		return fmt.Sprintf("no version of %s was found: %s", e.Name, chains)
	default:
		return fmt.Sprintf("no version of %s matches: %s (found %s)", e.Name, chains, shown(e.Versions, ", "))
	}
}

func shown(items []string, separator string) string {
	if len(items) > maxShown {
		items = append(slices.Clone(items[:maxShown]), fmt.Sprintf("and %d more", len(items)-maxShown))
	}
	return strings.Join(items, separator)
}

// need is a requirement, with who has it.
type need struct {
	Requirement
	versionRange
	// by is nil for a root.
	by *choice
	// title names a root of the workspace other than the one that is resolved.
	title string
}

// choice is the version that is being tried for a package, with the first need for it.
type choice struct {
	candidate
	need *need
}

// path is the way from the root to the need, without the need.
func (n *need) path() string {
	switch {
	case n.by != nil:
		return n.by.need.path() + n.by.release.Name + " " + n.by.release.Version + " -> "
	case n.title != "":
		return n.title + " -> "
	default:
		return ""
	}
}

func (n *need) chain() string { return n.path() + n.Name + " " + cmp.Or(n.Version, "*") }

// unmet describes needs that no candidate meets together.
func unmet(needs []*need, candidates []candidate) *Error {
	problem := &Error{Reason: Conflict, Name: needs[0].Name}
	versions := slices.DeleteFunc(slices.Clone(candidates), func(c candidate) bool { return c.version == nil })
	slices.SortFunc(versions, highestFirst)
	for _, c := range versions {
		problem.Versions = append(problem.Versions, c.version.String())
	}
	problem.Versions = slices.Compact(problem.Versions)
	for _, n := range needs {
		if chain := n.chain(); !slices.Contains(problem.Chains, chain) {
			problem.Chains = append(problem.Chains, chain)
		}
	}
	if len(problem.Chains) == 1 || len(candidates) == 0 {
		problem.Reason = Missing
	}
	return problem
}
