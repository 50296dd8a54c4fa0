package cli

import (
	"context"
	"slices"
)

// checkInstance finds what krop render finds, without calling functions. A failure that a server might not have is a warning.
func (in *inputs) checkInstance(ctx context.Context, b *blueprint, d *document) []problem {
	instance, errs := b.prepare(d.Object)
	if len(errs) > 0 {
		return d.problems(errs)
	}
	s := &simulation{program: b.program, instance: instance, objects: in.givenTo(d), used: objectSet{}}
	r, problems := d.simulate(ctx, s)
	if errorsIn(problems) != nil {
		certain := d.failuresOf(knownPart(r.plan, s.observed), instance)
		// What also fails before any child is created does not depend on a simulated child.
		if before, err := s.withOnlyGiven().run(ctx); err == nil {
			certain = append(certain, d.failuresOf(before, instance)...)
		}
		for i, p := range problems {
			if !slices.Contains(certain, p) {
				problems[i] = d.warning(p.Field, "with the values that are known without a server: "+p.Message)
			}
		}
	}
	if r.plan.Call != nil {
		problems = append(problems, d.warning("", "the functions are not called: krop render does that"))
	}
	if deprecated := b.kind.In(d.Object.GroupVersionKind().Version).Deprecated(); deprecated != "" {
		problems = append(problems, d.warning("apiVersion", deprecated))
	}
	return problems
}
