package plane

import (
	"context"
	"errors"
	"time"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// hostProbePause is how soon krop notices that the administrator's host is back.
const hostProbePause = 2 * time.Second

// OnHostReturn calls back each time when the administrator's host answers again after an outage, until ctx ends. It only asks the host
// after a request has failed. It returns at once if the set is not from WithPinnedHost, or has no host.
func (s *Set) OnHostReturn(ctx context.Context, returned func()) {
	if s.hostIdentity != nil {
		s.hostIdentity.onReturn(ctx, returned)
	}
}

func (h *hostIdentity) noteFailure() {
	select {
	case h.failed <- struct{}{}:
	default:
	}
}

// onReturn ignores failures while the host shows its identity, such as those of a webhook: they must keep their backoff.
func (h *hostIdentity) onReturn(ctx context.Context, returned func()) {
	for isDown := false; ctx.Err() == nil; _ = concurrent.Sleep(ctx, hostProbePause) {
		if !isDown {
			select {
			case <-h.failed:
			case <-ctx.Done():
				return
			}
		}
		wasDown, err := isDown, h.verify(ctx, time.Now())
		isDown = err != nil && !errors.Is(err, ErrHostNotPinned)
		if wasDown && !isDown {
			returned()
		}
	}
}
