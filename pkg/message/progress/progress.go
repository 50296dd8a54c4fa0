// Package progress tells the user what a long command is doing. The code that does the work names its steps through the context.
// The output is plain lines, which suit a log as well as a terminal. A quick command prints none.
package progress

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// period is the least time before a line: about as long as people wait without wondering.
	period = 2 * time.Second
	// reminder is when a step that still runs is printed again.
	reminder = 10 * time.Second
)

// current holds the text of the step that runs.
type current = atomic.Pointer[string]

type contextKey struct{}

// Show prints the steps of the returned context to out, beginning with first. Nothing is written once stop has returned.
func Show(ctx context.Context, out io.Writer, first string) (_ context.Context, stop func()) {
	step := &current{}
	step.Store(&first)
	printing, cancel := context.WithCancel(ctx)
	var printer sync.WaitGroup
	printer.Go(func() { report(printing, out, step) })
	return context.WithValue(ctx, contextKey{}, step), func() {
		cancel()
		printer.Wait()
	}
}

func report(ctx context.Context, out io.Writer, step *current) {
	began, ticks := time.Now(), time.Tick(period)
	said, saidAt := "", time.Duration(0)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		text, elapsed := *step.Load(), time.Since(began).Round(time.Second)
		if text != "" && (text != said || elapsed-saidAt >= reminder) {
			_, _ = fmt.Fprintf(out, "%s (%s)\n", text, elapsed)
			said, saidAt = text, elapsed
		}
	}
}

// Step says what the command does from now on. Calling end, which is optional, returns to the step before.
// Without Show, as in the server, it does nothing.
func Step(ctx context.Context, text string) (end func()) {
	step, shown := ctx.Value(contextKey{}).(*current)
	if !shown {
		return func() {}
	}
	before := step.Swap(&text)
	return func() { step.Store(before) }
}

// Pause prints nothing until end is called, so that the user can answer a question.
func Pause(ctx context.Context) (end func()) { return Step(ctx, "") }

// Reader makes reading a step, which shows how much has been read.
func Reader(ctx context.Context, text string, from io.Reader) io.Reader {
	return &reader{ctx: ctx, text: text, from: from}
}

type reader struct {
	ctx   context.Context
	text  string
	from  io.Reader
	bytes int64
}

// Read implements io.Reader.
func (r *reader) Read(into []byte) (int, error) {
	count, err := r.from.Read(into)
	r.bytes += int64(count)
	Step(r.ctx, fmt.Sprintf("%s: %d MiB", r.text, r.bytes>>20))
	return count, err
}
