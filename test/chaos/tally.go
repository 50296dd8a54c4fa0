package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// tally counts what happened.
type tally struct {
	mu                                    sync.Mutex
	operations, rejected, unknown, faults int
	events                                map[string]int // by operation, fault, or answer
}

func newTally() *tally { return &tally{events: map[string]int{}} }

// count takes up the answer to a request.
func (t *tally) count(what string, a answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.operations++
	switch a.outcome {
	case unknown:
		t.unknown++
	case rejected:
		t.rejected++
	}
	if a.err == nil {
		t.events[fmt.Sprintf("%s: %d", what, a.code)]++
		return
	}
	t.events["failed: "+generic(a.err.Error())]++
}

// particular is what differs between errors that say the same: names, addresses and numbers.
var particular = regexp.MustCompile(`"[^"]*"|\S*/\S*|\S*[0-9]{4,}\S*`)

// generic is an error without what is particular, and not too long.
func generic(message string) string {
	const most = 150
	message = particular.ReplaceAllString(strings.Join(strings.Fields(message), " "), "_")
	return message[:min(len(message), most)]
}

// moved takes up something else that a consumer or a provider did.
func (t *tally) moved(what move) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.operations++
	t.events[string(what)]++
}

// disturbed takes up a fault.
func (t *tally) disturbed(what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.faults++
	t.events[what]++
}

// saw takes up something that is neither an operation nor a fault.
func (t *tally) saw(what string, times int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.events[what] += times
}

// String is one line.
func (t *tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return fmt.Sprintf("%d operations (%d rejected, %d of unknown fate), %d faults", t.operations, t.rejected, t.unknown, t.faults)
}

// details are a line for each kind of event.
func (t *tally) details() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var lines strings.Builder
	for _, what := range slices.Sorted(maps.Keys(t.events)) {
		fmt.Fprintf(&lines, "\n  %6d  %s", t.events[what], what)
	}
	return lines.String()
}
