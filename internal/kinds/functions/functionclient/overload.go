package functionclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// Requests and workers wait for the calls that they make, and all providers share them. This file keeps a slow function from holding many.

const (
	// maxTrials is how many calls a slow function gets at one time. With two, a consumer whose instance makes it slow blocks no other.
	maxTrials = 2
	// stallTime is how long calls wait for a place in a full queue while none of the provider's calls ends.
	stallTime = time.Second
)

// breaker lets few calls through after one has timed out, until one is answered.
type breaker struct {
	mutex  sync.Mutex
	slow   *Problem // of the last call that has ended; nil unless it has timed out
	trials []logicalcluster.Name
}

// enter fails with a *Problem. Otherwise leave has to be called.
func (b *breaker) enter(consumer logicalcluster.Name) (leave func(), _ error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.slow == nil {
		return func() {}, nil
	}
	if len(b.trials) >= maxTrials || slices.Contains(b.trials, consumer) {
		return nil, b.slow
	}
	b.trials = append(b.trials, consumer)
	return func() {
		b.mutex.Lock()
		defer b.mutex.Unlock()
		b.trials = slices.DeleteFunc(b.trials, func(other logicalcluster.Name) bool { return other == consumer })
	}, nil
}

// record takes the result of a call.
func (b *breaker) record(err error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if problem, ok := errors.AsType[*Problem](err); !ok {
		b.slow = nil
	} else if problem.Slow {
		b.slow = problem
	}
}

// slots bound the calls of each provider. As many calls as may run can be queued. Each of those gets the slot of one that runs, so it
// waits at most as long as a call may take. Further calls wait only while the queue moves, so that a function that hangs holds no more
// workers than twice the slots. The zero value is ready for use.
type slots struct {
	// admitted are the calls that run or are queued.
	admitted, running concurrent.Slots[logicalcluster.Name]
	// moved has the time.Time at which each provider's queue has last moved. No entry means now.
	moved sync.Map
}

// acquire fails with a *Problem. Otherwise release has to be called.
func (s *slots) acquire(ctx context.Context, provider logicalcluster.Name, size int) (release func(), _ error) {
	leave, err := s.admit(ctx, provider, 2*size)
	if err != nil {
		return nil, overloaded(size)
	}
	stop, err := s.running.Acquire(ctx, provider, size)
	if err != nil {
		leave()
		return nil, overloaded(size)
	}
	return func() {
		stop()
		leave()
	}, nil
}

func (s *slots) admit(ctx context.Context, provider logicalcluster.Name, size int) (leave func(), _ error) {
	for deadline := s.stallsAt(provider); ; {
		waiting, cancel := context.WithDeadline(ctx, deadline)
		release, err := s.admitted.Acquire(waiting, provider, size)
		cancel()
		if err == nil {
			s.moved.Store(provider, time.Now())
			return func() {
				release()
				s.moved.Delete(provider)
			}, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
		if deadline = s.stallsAt(provider); !time.Now().Before(deadline) {
			return nil, err
		}
	}
}

func (s *slots) stallsAt(provider logicalcluster.Name) time.Time {
	moved, _ := s.moved.LoadOrStore(provider, time.Now())
	return moved.(time.Time).Add(stallTime)
}

// overloaded is also a *budget.Over. That tells it from an outage, after which clients are not asked to try again.
func overloaded(size int) error {
	message := fmt.Sprintf("%d other calls of the provider's functions are still running (--%s)", size, budget.FunctionCalls.Name)
	return fmt.Errorf("%w: %w", unreachable(message, nil), budget.Limits{budget.FunctionCalls: size}.More(budget.FunctionCalls))
}
