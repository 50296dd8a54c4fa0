package gc

import (
	"context"
	"time"
)

// task is background work that runs on request. If it could not be completed, it runs again later.
type task struct {
	delay time.Duration // between ask and the work, so that a burst of calls is one run
	retry time.Duration // after a run that was not completed
	asked chan struct{}
	timer *time.Timer // of askAfter
}

func newTask(delay, retry time.Duration) *task {
	return &task{delay: delay, retry: retry, asked: make(chan struct{}, 1)}
}

// ask requests a run. It doesn't block.
func (t *task) ask() {
	select {
	case t.asked <- struct{}{}:
	default:
	}
}

// askAfter requests a run for later, in place of the last such request. Only the work itself may call it.
func (t *task) askAfter(pause time.Duration) {
	if t.timer != nil {
		t.timer.Stop()
	}
	t.timer = time.AfterFunc(pause, t.ask)
}

// run does the work until ctx ends. do says whether all of it is done.
func (t *task) run(ctx context.Context, do func(context.Context) (done bool)) {
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.asked:
		case <-retry:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(t.delay):
		}
		retry = nil
		if !do(ctx) {
			retry = time.After(t.retry)
		}
	}
}
