// Package channel speaks Kubernetes' protocol for streams over a WebSocket, in which the first byte of each message names a channel.
//
// client-go has clients for it, but they make their own connections. They would bypass the transport of a rest.Config, which has the
// allowed addresses, renewed credentials and the check of a host's identity.
package channel

import (
	"context"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
)

// ID names a channel.
type ID byte

// The channels of Protocol.
const (
	Stdin ID = iota
	Stdout
	Stderr
	// Status has one message, which is the last: a Status as JSON.
	Status
	// Resize has sizes of a terminal as JSON.
	Resize
	// End has the ID of a channel that has ended.
	End ID = 255
)

const (
	// maxMessageBytes bounds the memory of a connection. Kubernetes and krop send up to chunkBytes at once.
	maxMessageBytes = 128 << 10
	chunkBytes      = 32 << 10
	// keepAlivePeriod is below the minute after which many load balancers drop a silent connection.
	keepAlivePeriod = 25 * time.Second
)

// Conn is a WebSocket. One goroutine may receive, and any may send or close.
type Conn struct {
	// Warnings are those of the server's answer to Dial.
	Warnings []string

	socket *websocket.Conn
	used   atomic.Pointer[time.Time]
}

func newConn(socket *websocket.Conn) *Conn {
	socket.SetReadLimit(maxMessageBytes)
	c := &Conn{socket: socket}
	c.touch()
	return c
}

func (c *Conn) touch() { c.used.Store(new(time.Now())) }

// Idle is how long no data has passed in either direction.
func (c *Conn) Idle() time.Duration { return time.Since(*c.used.Load()) }

// Receive waits for the next message. The error is io.EOF if the other side has closed the connection in order, and otherwise ErrLost.
func (c *Conn) Receive() (ID, []byte, error) {
	message, err := c.next()
	if err != nil {
		return 0, nil, err
	}
	return ID(message[0]), message[1:], nil
}

// next returns a message that is not empty.
func (c *Conn) next() ([]byte, error) {
	waiting, stop := context.WithCancel(context.Background())
	defer stop()
	defer time.AfterFunc(keepAlivePeriod, func() { c.keepAlive(waiting) }).Stop()
	for {
		_, message, err := c.socket.Read(context.Background())
		switch {
		case websocket.CloseStatus(err) == websocket.StatusNormalClosure:
			return nil, io.EOF
		case err != nil: // it may wrap io.EOF, which must not pass for the end
			return nil, ErrLost
		case len(message) > 0:
			c.touch()
			return message, nil
		}
	}
}

// keepAlive sends empty messages, which Kubernetes ignores too. A ping would end a connection whose reader is only slow. It only runs
// while nothing arrives: a write to a peer that has closed would reset the connection, and lose what is still to be read.
func (c *Conn) keepAlive(waiting context.Context) {
	for waiting.Err() == nil && c.socket.Write(context.Background(), websocket.MessageBinary, nil) == nil {
		select {
		case <-waiting.Done():
		case <-time.After(keepAlivePeriod):
		}
	}
}

// Send sends one message. It waits while the other side does not read.
func (c *Conn) Send(id ID, data []byte) error {
	c.touch()
	return c.socket.Write(context.Background(), websocket.MessageBinary, append([]byte{byte(id)}, data...))
}

// Writer sends to one channel.
func (c *Conn) Writer(id ID) io.Writer { return writer{c, id} }

type writer struct {
	conn *Conn
	id   ID
}

// Write implements io.Writer.
func (w writer) Write(data []byte) (written int, _ error) {
	for chunk := range slices.Chunk(data, chunkBytes) {
		if err := w.conn.Send(w.id, chunk); err != nil {
			return written, err
		}
		written += len(chunk)
	}
	return written, nil
}

// Plain reads a connection whose messages name no channel, as that of LogProtocol.
func (c *Conn) Plain() io.Reader { return &plain{conn: c} }

type plain struct {
	conn *Conn
	rest []byte
}

// Read implements io.Reader.
func (p *plain) Read(into []byte) (_ int, err error) {
	if len(p.rest) == 0 {
		if p.rest, err = p.conn.next(); err != nil {
			return 0, err
		}
	}
	copied := copy(into, p.rest)
	p.rest = p.rest[copied:]
	return copied, nil
}

// Close ends the connection in order, and waits a few seconds for the other side.
func (c *Conn) Close() { _ = c.socket.Close(websocket.StatusNormalClosure, "") }

// Abort ends the connection at once, and with it all calls that wait.
func (c *Conn) Abort() { _ = c.socket.CloseNow() }
