package ui

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// view answers with a function that reads what a part of the page shows. It is called again whenever something has changed that
// the follower follows. With a staleError, the value is old. With another error, it lacks a part.
type view func(r *http.Request, f *follower) (read func(ctx context.Context) (any, error), err error)

const (
	// settle gathers changes that come together.
	settle = 100 * time.Millisecond
	// settleLarge is the most for what takes long to send, such as thousands of instances of which some change all the time.
	settleLarge = 2 * time.Second
	// lookAgain is how often a view reads without a change: which kinds there are can't be watched. A watch that is quiet
	// for so long gets a probe.
	lookAgain = 10 * time.Second
)

// stream sends what a view reads as server-sent events, and again whenever it differs.
func stream(w http.ResponseWriter, r *http.Request, view view) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	follower := newFollower(ctx)
	read, err := view(r, follower)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	out := &sender{to: w, stop: cancel}
	for ctx.Err() == nil {
		begun := time.Now()
		var value any
		// A followed resource is late after patience, and then says since when. This is for all other requests of a read.
		whileWaiting(func() { value, err = readInTime(ctx, read) }, patience+time.Second, func() { out.send(nil, errNoAnswer) })
		if ctx.Err() == nil {
			out.send(value, err)
		}
		follower.wait(min(max(settle, 4*time.Since(begun)), settleLarge)) // at most a fifth of the time is work
	}
}

func readInTime(ctx context.Context, read func(context.Context) (any, error)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return read(ctx)
}

// unchanged lets the page tell a quiet workspace from a krop ui that hangs.
const unchanged = "event: unchanged\ndata:\n\n"

// sender writes to one stream, and stops it if that fails.
type sender struct {
	to   http.ResponseWriter
	stop func()
	last []byte
}

func (s *sender) send(value any, failure error) {
	next, err := events(value, failure)
	if bytes.Equal(next, s.last) {
		next = []byte(unchanged)
	} else {
		s.last = next
	}
	if err == nil {
		_, err = s.to.Write(next)
	}
	if err != nil || http.NewResponseController(s.to).Flush() != nil {
		s.stop()
	}
}

// events are a value and a problem, as a browser's EventSource reads them.
func events(value any, failure error) ([]byte, error) {
	var out bytes.Buffer
	if value != nil {
		encoded, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&out, "data: %s\n\n", encoded)
	}
	if failure != nil {
		encoded, err := json.Marshal(problemOf(failure, value != nil))
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&out, "event: problem\ndata: %s\n\n", encoded)
	}
	return out.Bytes(), nil
}
