package functionclient

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// hanging answers when the test ends, or when released is closed. It sends to entered for each call.
func hanging(t *testing.T) (_ *server, entered, released chan struct{}) {
	entered, released = make(chan struct{}, 100), make(chan struct{})
	return serve(t, func(context.Context, *request) (*response, error) {
		entered <- struct{}{}
		select {
		case <-released:
		case <-t.Context().Done():
		}
		return &response{}, nil
	}), entered, released
}

func TestASlowFunctionTimesOut(t *testing.T) {
	t.Parallel()
	s, _, _ := hanging(t)
	connection := s.connect(t, budget.Limits{budget.FunctionSeconds: 1})
	err := failure[*engine.UnavailableError](t, &Runner{Functions: Static{"a": connection}}, callOf(t, "a"), "within 1s", "--function-seconds")
	equal(t, []bool{ProblemOf(err).Slow, connection.breaker.slow != nil}, []bool{true, true})
}

func TestACallerThatGivesUpDoesNotMakeTheFunctionSlow(t *testing.T) {
	s, _, _ := hanging(t)
	runner, call := pipeline(t, s)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := runner.Run(ctx, call)
	equal(t, []bool{ProblemOf(err).Slow, runner.Functions.(Static)["a"].breaker.slow != nil}, []bool{false, false})
}

func TestAfterATimeoutMostCallsFailWithoutWaiting(t *testing.T) {
	s, entered, released := hanging(t)
	runner, call := pipeline(t, s)
	runner.Functions.(Static)["a"].breaker.record(&Problem{Message: "too slow", Slow: true})
	second, third := *call, *call
	second.Consumer, third.Consumer = "second", "third"

	var trials sync.WaitGroup
	try := func(call *engine.Call) {
		trials.Go(func() {
			if _, err := runner.Run(t.Context(), call); err != nil {
				t.Error(err)
			}
		})
		<-entered
	}
	try(call)
	fails[*engine.UnavailableError](t, runner, call, "too slow")
	try(&second)
	fails[*engine.UnavailableError](t, runner, &third, "too slow")
	equal(t, len(s.requests()), maxTrials)

	close(released)
	trials.Wait()
	mustRun(t, runner, &third)
	equal(t, runner.Functions.(Static)["a"].breaker.slow == nil, true)
}

func TestAProviderWhoseCallsHangDelaysNoOther(t *testing.T) {
	t.Parallel()
	s, entered, released := hanging(t)
	runner, _ := pipeline(t, s, serve(t, answering(t, `{}`)))
	stuck, other := callOf(t, "a"), callOf(t, "b")
	other.Export.Cluster = "other"
	var running sync.WaitGroup
	for range budget.FunctionCalls.Default {
		running.Go(func() { _, _ = runner.Run(t.Context(), stuck) })
		<-entered
	}
	queued := make(chan error, budget.FunctionCalls.Default+1) // one more than the queue takes
	for range cap(queued) {
		running.Go(func() {
			_, err := runner.Run(t.Context(), stuck)
			queued <- err
		})
	}
	equal(t, errors.As(<-queued, new(*budget.Over)), true)
	fails[*engine.UnavailableError](t, runner, stuck, "--max-function-calls")
	mustRun(t, runner, other)
	equal(t, len(s.requests()), budget.FunctionCalls.Default)
	close(released)
	running.Wait()
	mustRun(t, runner, stuck)
	for range budget.FunctionCalls.Default {
		succeeds(t, <-queued)
	}
	equal(t, runner.slots.admitted.Len()+runner.slots.running.Len(), 0)
	for provider := range runner.slots.moved.Range {
		t.Errorf("%s is remembered", provider)
	}
}

func TestCallsWaitForAFullQueueOnlyWhileOthersEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all slots
		var running sync.WaitGroup
		for range 20 {
			running.Go(func() {
				release, err := all.acquire(t.Context(), "provider", 1)
				if err != nil {
					t.Error(err)
					return
				}
				time.Sleep(stallTime * 2 / 3)
				release()
			})
		}
		running.Wait()

		release, err := all.acquire(t.Context(), "provider", 1)
		succeeds(t, err)
		queued := make(chan error)
		go func() {
			_, err := all.acquire(t.Context(), "provider", 1)
			queued <- err
		}()
		synctest.Wait()
		for _, want := range []time.Duration{stallTime, 0} {
			began := time.Now()
			_, err := all.acquire(t.Context(), "provider", 1)
			equal(t, []any{err != nil, time.Since(began)}, []any{true, want})
		}

		// The queued call waits for as long as the running one may take.
		time.Sleep(time.Duration(budget.FunctionSeconds.Most) * time.Second)
		release()
		succeeds(t, <-queued)
	})
}
