// Package poll is how tests wait. A package of tests chooses its patience once:
//
//	var eventually = poll.Within(time.Minute).Passes
package poll

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// The pause between two checks grows with the wait, and with what a check costs. Otherwise, tests that wait would take the
// processor from the servers that they wait for.
const (
	shortestPause = 5 * time.Millisecond
	// waitedPerPause keeps a wait from taking more than an eighth longer than it has to.
	waitedPerPause = 8
	// longestIdlePause is for checks that cost next to nothing.
	longestIdlePause = 400 * time.Millisecond
	// pausePerCheck keeps a check that starts a program below a quarter of a core.
	pausePerCheck = 3
	// longestPause is reached when a busy machine takes a second to start a program.
	longestPause = 3 * time.Second
)

// Within is how long to wait. It should be many times what a busy machine needs.
type Within time.Duration

// Until repeats a check until it returns nil. If the time is over or the context ends first, the error wraps the check's last one.
func (w Within) Until(ctx context.Context, check func() error) error {
	began := time.Now()
	for {
		checked := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		waited := time.Since(began)
		if waited >= time.Duration(w) {
			return fmt.Errorf("after %s: %w", time.Duration(w), err)
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(pause(waited, time.Since(checked))):
		}
	}
}

func pause(waited, cost time.Duration) time.Duration {
	idle := min(shortestPause+waited/waitedPerPause, longestIdlePause)
	return min(max(idle, pausePerCheck*cost), longestPause)
}

// Passes ends the test unless a check returns nil in time. It also works in a test's cleanup.
func (w Within) Passes(t testing.TB, what string, check func() error) {
	t.Helper()
	if err := w.Until(context.Background(), check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Succeeds is Passes for a check whose error says all.
func (w Within) Succeeds(t testing.TB, check func() error) {
	t.Helper()
	w.Passes(t, "still failing", check)
}

// Holds is Passes for a condition.
func (w Within) Holds(t testing.TB, what string, holds func() bool) {
	t.Helper()
	w.Passes(t, what, func() error { return Want(holds(), "it is not so") })
}

// Contains waits until a text contains want, and returns the text.
func (w Within) Contains(t testing.TB, want string, read func() string) (text string) {
	t.Helper()
	w.Passes(t, fmt.Sprintf("%q is missing", want), func() error {
		text = read()
		return Want(strings.Contains(text, want), text)
	})
	return text
}

// Want makes a check's result of a condition and of what was seen.
func Want(holds bool, seen string) error {
	if holds {
		return nil
	}
	return errors.New(seen)
}
