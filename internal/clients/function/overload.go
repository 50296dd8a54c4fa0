package function

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
)

// Requests and workers wait for the calls that they make, and all providers share them. This file keeps a slow function from holding many.

const (
	// maxTrials is how many calls a slow function gets at one time. With two, a consumer whose instance makes it slow blocks no other.
	maxTrials = 2
	// stallTime is how long calls wait for a slot while none of the provider's calls ends.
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

// slots bound the calls of each provider. The zero value is ready for use.
//
// budget.FairSemaphore can't tell a long queue that moves from one that doesn't.
type slots struct {
	mutex     sync.Mutex
	providers map[logicalcluster.Name]*providerSlots
}

// providerSlots are forgotten when no call has or wants one.
type providerSlots struct {
	taken chan struct{}
	users int
	moved time.Time // when a slot was last taken or freed
}

// acquire fails with a *Problem. Otherwise release has to be called.
func (s *slots) acquire(ctx context.Context, provider logicalcluster.Name, size int) (release func(), _ error) {
	of := s.join(provider, size)
	if !s.wait(ctx, of) {
		s.leave(provider, of)
		return nil, unreachable(fmt.Sprintf("%d other calls of the provider's functions are still running (--%s)", size, budget.FunctionCalls.Name), nil)
	}
	return func() {
		s.patience(of, true)
		<-of.taken
		s.leave(provider, of)
	}, nil
}

func (s *slots) wait(ctx context.Context, of *providerSlots) (acquired bool) {
	defer func() { s.patience(of, acquired) }()
	select {
	case of.taken <- struct{}{}:
		return true
	default:
	}
	for patience := s.patience(of, false); patience > 0; patience = s.patience(of, false) {
		select {
		case of.taken <- struct{}{}:
			return true
		case <-ctx.Done():
			return false
		case <-time.After(patience):
		}
	}
	return false
}

// patience is how much longer it is worth waiting. hasMoved says that a slot has just been taken or freed.
func (s *slots) patience(of *providerSlots, hasMoved bool) time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if hasMoved {
		of.moved = time.Now()
	}
	return time.Until(of.moved.Add(stallTime))
}

func (s *slots) join(provider logicalcluster.Name, size int) *providerSlots {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.providers == nil {
		s.providers = map[logicalcluster.Name]*providerSlots{}
	}
	if s.providers[provider] == nil {
		s.providers[provider] = &providerSlots{taken: make(chan struct{}, size), moved: time.Now()}
	}
	s.providers[provider].users++
	return s.providers[provider]
}

func (s *slots) leave(provider logicalcluster.Name, of *providerSlots) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if of.users--; of.users == 0 {
		delete(s.providers, provider)
	}
}
