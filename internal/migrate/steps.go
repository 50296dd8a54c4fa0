package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

// retryPause is small beside the seconds that kcp takes to update a binding.
const retryPause = 500 * time.Millisecond

// step can be repeated, also after it has succeeded.
type step struct {
	name string
	do   func(context.Context) error
}

// finalError is one that waiting does not repair.
type finalError struct{ error }

func isFinal(err error) bool {
	return errors.As(err, &finalError{}) || errors.Is(err, kcp.ErrNameLocked) || apierrors.IsInvalid(err)
}

// run takes steps that don't depend on each other, so that one consumer's problem holds up no other. While kcp catches up with an
// export or a right, it gives all kinds of answers. So failed steps are repeated until none has succeeded for a while.
func (m *runner) run(ctx context.Context, steps ...step) error {
	var final []error
	for succeeded := time.Now(); ; time.Sleep(retryPause) {
		var again []step
		var failures []error
		for i, s := range steps {
			title := s.name
			if len(steps) > 1 {
				title = fmt.Sprintf("Step %d of %d: %s", i+1, len(steps), title)
			}
			progress.Step(ctx, oneLine(title))
			switch err := m.try(ctx, s); {
			case ctx.Err() != nil:
				return ctx.Err()
			case err == nil:
				m.say("done: %s", s.name)
				succeeded = time.Now()
			case isFinal(err):
				final = append(final, s.failed(err))
			default:
				again, failures = append(again, s), append(failures, s.failed(err))
			}
		}
		if steps = again; len(steps) == 0 || time.Since(succeeded) > m.Patience {
			return errors.Join(append(final, failures...)...)
		}
	}
}

func (m *runner) try(ctx context.Context, s step) error {
	ctx, cancel := context.WithTimeout(ctx, m.Patience)
	defer cancel()
	return s.do(ctx)
}

func (s step) failed(err error) error { return errors.New(oneLine(fmt.Sprintf("%s: %v", s.name, err))) }

// runPhases begins each phase when the one before has succeeded.
func (m *runner) runPhases(ctx context.Context, phases ...[]step) error {
	for _, steps := range phases {
		if err := m.run(ctx, steps...); err != nil {
			return err
		}
	}
	return nil
}

func (a *api) step(verb string, do func(context.Context, *api) error) []step {
	return []step{{verb + " blueprint " + a.Blueprint.GetName(), func(ctx context.Context) error { return do(ctx, a) }}}
}

func (a *api) steps(verb string, instances []*instance, do func(context.Context, *api, *instance) error) (steps []step) {
	for _, i := range instances {
		steps = append(steps, step{verb + " " + i.String(), func(ctx context.Context) error { return do(ctx, a, i) }})
	}
	return steps
}
