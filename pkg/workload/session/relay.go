package session

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// command is a session of exec.
type command struct{ *podSession }

// Input implements Stream. A message that cannot be sent is dropped: Relay finds out why.
func (c command) Input(id channel.ID, data []byte) {
	isInput := c.request.Stdin && id == channel.Stdin
	endsInput := c.request.Stdin && id == channel.End && slices.Equal(data, []byte{byte(channel.Stdin)})
	resizes := c.request.TTY && id == channel.Resize
	if isInput || endsInput || resizes {
		_ = c.host.Send(id, data)
	}
}

// Relay implements Stream. Of the host's Status it keeps only the exit code, since the message may name nodes and addresses.
func (c command) Relay(client *channel.Conn) error {
	result := c.host.Output(client.Writer(channel.Stdout), client.Writer(channel.Stderr))
	switch code := channel.ExitCode(result); {
	case result == nil:
		return nil
	case code != 0:
		return channel.Exited(code)
	case errors.Is(result, channel.ErrLost):
		return ErrHostLost
	default:
		return errors.New("the host could not run the command: check that the container has this program, or ask the provider")
	}
}

// port is a session of portforward. It carries one TCP connection.
type port struct{ *podSession }

// The channels of channel.PortProtocol for the first port, which is the only one.
const (
	portData channel.ID = iota
	portError
)

// portHeaderBytes begin each of these channels. They have the port's number.
const portHeaderBytes = 2

// Input implements Stream.
func (p port) Input(id channel.ID, data []byte) {
	if id == channel.Stdin {
		_ = p.host.Send(portData, data)
	}
}

// Relay implements Stream.
func (p port) Relay(client *channel.Conn) error {
	header := map[channel.ID]int{portData: portHeaderBytes, portError: portHeaderBytes}
	for {
		id, data, err := p.host.Receive()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return ErrHostLost
		}
		skipped := min(header[id], len(data))
		header[id] -= skipped
		data = data[skipped:]
		if id == portError && len(data) > 0 { // the text may name the node's files and addresses
			return fmt.Errorf("the connection to port %d of Pod %s has failed: check that a program listens there", p.request.Port, p.pod.Name)
		}
		if id != portData {
			continue
		}
		if _, err := client.Writer(channel.Stdout).Write(data); err != nil {
			return err
		}
	}
}
