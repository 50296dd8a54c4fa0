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
// the follower follows. If it returns both a value and an error, the value is older than the error.
type view func(r *http.Request, f *follower) (read func(ctx context.Context) (any, error), err error)

const (
	// settle gathers changes that come together.
	settle = 100 * time.Millisecond
	// settleLarge is the most for what takes long to send, such as thousands of instances of which some change all the time.
	settleLarge = 2 * time.Second
	// lookAgain is how often a view reads without a change: which kinds there are can't be watched.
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
	var last []byte
	for {
		begun := time.Now()
		next, err := events(read(ctx))
		if err != nil || ctx.Err() != nil {
			return
		}
		if !bytes.Equal(next, last) {
			if _, err := w.Write(next); err != nil {
				return
			}
			if err := http.NewResponseController(w).Flush(); err != nil {
				return
			}
			last = next
		}
		follower.wait(min(max(settle, 4*time.Since(begun)), settleLarge)) // at most a fifth of the time is work
	}
}

// events are a value and a problem, as a browser's EventSource reads them.
func events(value any, problem error) ([]byte, error) {
	var out bytes.Buffer
	if value != nil {
		encoded, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&out, "data: %s\n\n", encoded)
	}
	if problem != nil {
		encoded, err := json.Marshal(problem.Error())
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&out, "event: problem\ndata: %s\n\n", encoded)
	}
	return out.Bytes(), nil
}
