package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Fault is what the compiler can show to be wrong or unsafe. It rejects a write, but no compilation: stored blueprints have to keep running.
type Fault struct {
	// IsLeak says that one consumer can reach another's objects.
	IsLeak bool
	// IDs are those of the resource, now and before it was renamed. There are none for the blueprint as a whole.
	IDs []string
	// Subjects name the check, and each field that it has found. They have no indexes, so they outlast an edit of other parts.
	Subjects []string
}

// has says whether the program has that subject of a fault too.
func (p *Program) has(fault *Fault, subject string) bool {
	return slices.ContainsFunc(p.Warnings, func(w Warning) bool {
		if w.Fault == nil || !slices.Contains(w.Fault.Subjects, subject) {
			return false
		}
		return len(fault.IDs) == 0 || slices.Contains(fault.IDs, w.Fault.IDs[0])
	})
}

// NewFaults returns the faults that a stored program lacks, so that an urgent repair of something else passes. stored may be nil.
func (p *Program) NewFaults(stored *Program) (errs field.ErrorList) {
	for _, w := range p.Warnings {
		isNew := func(subject string) bool { return stored == nil || !stored.has(w.Fault, subject) }
		if w.Fault != nil && slices.ContainsFunc(w.Fault.Subjects, isNew) {
			errs = append(errs, &field.Error{Type: field.ErrorTypeForbidden, Field: w.Field, BadValue: "", Detail: w.Message})
		}
	}
	return errs
}

// Leaks are the faults for which a stored program takes no new orders.
func (p *Program) Leaks() []Warning {
	return slices.DeleteFunc(slices.Clone(p.Warnings), func(w Warning) bool { return w.Fault == nil || !w.Fault.IsLeak })
}
