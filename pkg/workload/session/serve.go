// Package session connects a consumer to a container or a port of an exposed Pod. krop ends both WebSockets itself, and passes on only
// the messages that it knows. So a client cannot name another port, and gets no error of the host. Nothing that passes is stored or
// logged.
package session

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.opendefense.cloud/krop/pkg/transport/channel"
)

const (
	// idleTimeout frees the slot of a forgotten terminal.
	idleTimeout = 30 * time.Minute
	// maxAge is a working day. A user's rights are only checked when a session begins, so it must not last for ever.
	maxAge = 8 * time.Hour
	// checkPeriod is how long a session outlives its instance or its exposure. Each check reads etcd.
	checkPeriod = 5 * time.Second
	// checkTimeout ends a session whose exposure krop cannot confirm.
	checkTimeout = 10 * time.Second
	// farewell is how long a client has to read why krop has ended its session.
	farewell = 5 * time.Second
)

// ErrHostLost ends a session whose connection to the host has broken.
var ErrHostLost = errors.New("the connection to the host was lost")

// Stream is the host's side of an open session.
type Stream interface {
	// Relay sends the output to the client, until it ends or the stream is closed. The result is for the consumer.
	Relay(client *channel.Conn) error
	// Input takes a message of the client. It may wait until the stream is closed.
	Input(id channel.ID, data []byte)
	// Check fails, with an error for the consumer, unless the session may go on.
	Check(ctx context.Context) error
	// Close ends the other calls, and frees the stream's slot. It has to be called once.
	Close()
}

// Serve runs a session until either side, a limit, a failed check or ctx ends it. It tells the client the result, and closes both sides.
func Serve(ctx context.Context, stream Stream, client *channel.Conn) {
	defer client.Abort()
	closeStream := sync.OnceFunc(stream.Close)
	defer closeStream() // a client that does not read its result still holds the slot
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	stop := context.AfterFunc(ctx, func() {
		closeStream()
		time.AfterFunc(farewell, client.Abort) // a client that does not read would block the Relay
	})
	defer stop()
	go func() { end(supervise(ctx, stream, client)) }()
	go func() { end(passInput(stream, client)) }()

	result := stream.Relay(client)
	if ctx.Err() != nil {
		result = whyEnded(ctx)
	}
	client.Finish(result)
}

func whyEnded(ctx context.Context) error {
	cause := context.Cause(ctx)
	if errors.Is(cause, context.Canceled) { // by the server, as in an outage of etcd
		return errors.New("krop has ended the session: open a new one")
	}
	return fmt.Errorf("krop has ended the session: %s", cause.Error()) // not as the cause's own Status
}

// passInput returns when the client has left.
func passInput(stream Stream, client *channel.Conn) error {
	for {
		id, data, err := client.Receive()
		if err != nil {
			return channel.ErrLost
		}
		stream.Input(id, data)
	}
}

// supervise returns why the session has to end.
func supervise(ctx context.Context, stream Stream, client *channel.Conn) error {
	began, ticker := time.Now(), time.NewTicker(checkPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if client.Idle() >= idleTimeout {
			return fmt.Errorf("it was idle for %.0f minutes", idleTimeout.Minutes())
		}
		if time.Since(began) >= maxAge {
			return fmt.Errorf("it has lasted for %.0f hours", maxAge.Hours())
		}
		if err := check(ctx, stream); err != nil {
			return err
		}
	}
}

func check(ctx context.Context, stream Stream) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return stream.Check(ctx)
}
