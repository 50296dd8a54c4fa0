// Package knownkinds is the table of what krop knows about other projects' kinds. A row answers what a blueprint's author has left open.
package knownkinds

import (
	_ "embed" // for the table
	"fmt"
	"path"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"
)

// Row is about some kinds, about groups, or about a category.
type Row struct {
	// Name is unique.
	Name string `json:"name"`
	// Source is the URL of the project's own code or manual that the row is taken from.
	Source string `json:"source"`
	// Group and Versions are patterns with *. Without Versions or Kinds, all match.
	Group        string   `json:"group"`
	ExceptGroups []string `json:"exceptGroups"`
	Versions     []string `json:"versions"`
	Kinds        []string `json:"kinds"`
	// Category takes the place of Group.
	Category string `json:"category"`
	// Readiness is nil if the row says nothing about it.
	Readiness *Readiness `json:"readiness"`
	Data      Data       `json:"data"`
	// Refusal is nil if the row says nothing about it. It needs a Group.
	Refusal *Refusal `json:"refusal"`
	// Unique is nil if the row reserves nothing.
	Unique *Unique `json:"unique"`
	// Release is nil unless objects of the kind install others. It needs a Group without a pattern.
	Release *Release `json:"release"`
}

// Readiness says when an object works, in addition to kstatus.
type Readiness struct {
	// ConditionsIn is a list in the status whose items have the conditions; empty for status.conditions.
	ConditionsIn string `json:"conditionsIn"`
	// Conditions must exist and be True.
	Conditions []string `json:"conditions"`
	// Troubles are conditions, as TYPE=STATUS, with which the object is not ready.
	Troubles []string `json:"troubles"`
	Checks   []Check  `json:"checks"`
	// FailedWhen says of an object that is not ready that its controller has given up.
	FailedWhen Expression `json:"failedWhen"`
	// SuspendedWhen says that the controller is told not to read new specs, so that the last status counts.
	SuspendedWhen Expression `json:"suspendedWhen"`
	// SkippedWhen says that the object is not meant to have the status that the row asks for.
	SkippedWhen Expression `json:"skippedWhen"`
}

// Check is a rule that a ready object satisfies.
type Check struct {
	Rule Expression `json:"rule"`
	// Otherwise tells consumers what is wrong.
	Otherwise string `json:"otherwise"`
}

//go:embed kinds.yaml
var table []byte

var rows = sync.OnceValue(func() (all []Row) {
	if err := yaml.UnmarshalStrict(table, &all); err != nil {
		panic(fmt.Errorf("the built-in table of known kinds: %w", err))
	}
	return all
})

// All returns the table. Callers must not change it.
func All() []Row { return rows() }

// Find returns the first row that has the Readiness of a kind, or nil. Callers must not change it.
func Find(kind schema.GroupVersionKind, categories ...string) *Row {
	all := rows()
	for i := range all {
		if all[i].Readiness != nil && all[i].matches(kind, categories) {
			return &all[i]
		}
	}
	return nil
}

func (r *Row) matches(kind schema.GroupVersionKind, categories []string) bool {
	if r.Category != "" {
		return slices.Contains(categories, r.Category)
	}
	return fits(kind.Group, r.Group) && !slices.Contains(r.ExceptGroups, kind.Group) && fits(kind.Version, r.Versions...) && fits(kind.Kind, r.Kinds...)
}

// fits is true without patterns.
func fits(name string, patterns ...string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, err := path.Match(pattern, name)
		return err == nil && matches
	})
}
