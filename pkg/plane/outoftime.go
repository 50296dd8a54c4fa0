package plane

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// ErrOutOfTime says that krop's own time for a request or a pass has ended. It says nothing against the plane. It is transient.
var ErrOutOfTime = fmt.Errorf("krop ran out of time: %w", context.DeadlineExceeded)

// answeredKey has a *sync.Map with the targets that have answered a call of a work.
type answeredKey struct{}

// judge tells the end of the caller's time from a plane that can't be reached. That is one which has got a call, and has answered none
// of the work. ctx is the caller's.
func (s *server) judge(ctx context.Context, wasSent bool, err error) error {
	answered, _ := ctx.Value(answeredKey{}).(*sync.Map)
	err = reach(err)
	if answered == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if !errors.Is(err, ErrNotReachable) {
		if wasSent {
			answered.Store(s.target, true)
		}
		return err
	}
	_, hasAnswered := answered.Load(s.target)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && TimedOut(err) && (hasAnswered || !wasSent) {
		return ErrOutOfTime
	}
	return err
}
