package plane

import (
	"context"
	"fmt"
	"net/url"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// PodStream names a WebSocket to a Pod.
type PodStream struct {
	Pod         Object
	Subresource string
	Query       url.Values
	Protocol    string
}

// PodStreams opens WebSockets to the Pods of hosts.
type PodStreams interface {
	// Dial returns the errors that a Plane would. ctx only bounds the handshake. A stream has a connection of its own and no slot, so
	// the caller has to bound their number.
	Dial(ctx context.Context, host v1alpha1.HostKey, to PodStream) (*channel.Conn, error)
}

var _ PodStreams = &Set{}

// Dial implements PodStreams. It uses the transport of all other calls, and so reaches a provider's Host only at an allowed address.
func (s *Set) Dial(ctx context.Context, host v1alpha1.HostKey, to PodStream) (*channel.Conn, error) {
	if err := checkName(to.Pod); err != nil {
		return nil, err
	}
	connection, err := s.onNamed(host).hostConnection(ctx)
	if err != nil {
		return nil, err
	}
	client, err := rest.HTTPClientFor(connection.config)
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", connection.config.Host, err)
	}
	address := connection.server.client.Get().AbsPath(append(to.Pod.path(), to.Subresource)...).URL()
	address.RawQuery = to.Query.Encode()
	conn, err := channel.Dial(ctx, client, address, to.Protocol, nil)
	return conn, reach(err)
}
