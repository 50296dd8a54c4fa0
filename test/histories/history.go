package histories

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// move is an event, perhaps with a crash or a lag. It is written as drop, drop@2, drop@2+ or drop~.
type move struct {
	event *event
	// crashAfter is the number of writes after which krop crashes; 0 if it doesn't.
	crashAfter int
	// unfinished says that the next event comes before the first pass after the crash.
	unfinished bool
	// lags says that the watches deliver nothing from this event on.
	lags bool
}

func (m move) String() string {
	switch {
	case m.lags:
		return m.event.name + "~"
	case m.unfinished:
		return fmt.Sprintf("%s@%d+", m.event.name, m.crashAfter)
	case m.crashAfter > 0:
		return fmt.Sprintf("%s@%d", m.event.name, m.crashAfter)
	default:
		return m.event.name
	}
}

type history []move

func (h history) String() string {
	names := make([]string, len(h))
	for i, m := range h {
		names[i] = m.String()
	}
	return strings.Join(names, ",")
}

// length counts a crash as an event.
func (h history) length() int {
	length := len(h)
	for _, m := range h {
		length += min(m.crashAfter, 1)
	}
	return length
}

func (h history) has(wanted trait) bool {
	for _, m := range h {
		if m.event.traits&wanted != 0 {
			return true
		}
	}
	return false
}

var moveSyntax = regexp.MustCompile(`^([a-z-]+)(?:@([1-9]\d?)(\+)?|(~))?$`)

func parseHistory(written string) (parsed history, _ error) {
	for word := range strings.SplitSeq(written, ",") {
		parts := moveSyntax.FindStringSubmatch(word)
		if parts == nil || eventNamed(parts[1]) == nil {
			return nil, fmt.Errorf("%q is no event of events.go", word)
		}
		crashAfter, _ := strconv.Atoi(parts[2]) // 0 if there is none
		parsed = append(parsed, move{eventNamed(parts[1]), crashAfter, parts[3] != "", parts[4] != ""})
	}
	return parsed, nil
}
