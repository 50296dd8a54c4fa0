package plane

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"

	"golang.org/x/sync/semaphore"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// HostConnection is one host cluster with one set of credentials. It shares no client, slot or watch with another. Safe for concurrent use.
type HostConnection struct {
	config     *rest.Config
	namespaces []string
	server     *server
	children   *sharedWatches
	// cacheKey is no address, since two connections to one may have other rights or expect other clusters.
	cacheKey string
	// untrusted says that a tenant has chosen the server.
	untrusted bool
	// open ends with Close.
	open  context.Context
	close context.CancelFunc
}

func newHostConnection(user *rest.Config, namespaces []string, limits budget.Limits) (*HostConnection, error) {
	config, err := identity(user)
	if err != nil {
		return nil, fmt.Errorf("host client configuration: %w", err)
	}
	connection := &HostConnection{config: config, namespaces: namespaces, children: newSharedWatches(), cacheKey: rand.Text()}
	if connection.server, err = newServer(config, limits); err != nil {
		return nil, err
	}
	connection.server.target, connection.server.namespaces = v1alpha1.TargetHost, namespaces
	connection.server.connection = connection
	connection.open, connection.close = context.WithCancel(context.Background())
	return connection, nil
}

// ConnectHost returns a connection to a provider's cluster. Requests fail with ErrWrongHost unless it has the identity of the spec.
func (s *Set) ConnectHost(user *rest.Config, spec v1alpha1.HostSpec) (*HostConnection, error) {
	pinned, identity, err := pinnedTo(user, fixedPin(spec.Identity))
	if err != nil {
		return nil, err
	}
	identity.ofProvider = true
	connection, err := newHostConnection(pinned, spec.Namespaces, s.limits)
	if err != nil {
		return nil, err
	}
	connection.untrusted = true
	identity.cache, identity.cacheKey = s.cache, connection.cacheKey
	return connection, nil
}

// Close ends the watches of the connection.
func (c *HostConnection) Close() { c.close() }

// IdentifyHost returns the identity of a cluster; empty if the user may not read it. A workspace of kcp may have two, and then
// expected comes first.
func IdentifyHost(ctx context.Context, client rest.Interface, expected string) (string, error) {
	return (&hostIdentity{client: client, pinned: expected}).identify(ctx)
}

// pinnedTo returns the same user, whose requests only reach the cluster in pins.
func pinnedTo(user *rest.Config, pins HostPins) (*rest.Config, *hostIdentity, error) {
	client, err := discovery.NewDiscoveryClientForConfig(user)
	if err != nil {
		return nil, nil, fmt.Errorf("client for %s: %w", user.Host, err)
	}
	identity := &hostIdentity{client: client.RESTClient(), pins: pins, turn: semaphore.NewWeighted(1)}
	pinned := rest.CopyConfig(user)
	pinned.Wrap(func(next http.RoundTripper) http.RoundTripper { return pinnedHost{next, identity} })
	return pinned, identity, nil
}

// fixedPin is the identity in the spec of a Host.
type fixedPin string

// Get implements HostPins.
func (p fixedPin) Get(context.Context, string) ([]byte, int64, error) { return []byte(p), 0, nil }

// Put implements HostPins. A Host has its identity before krop connects to it.
func (fixedPin) Put(context.Context, string, []byte) error { return ErrWrongHost }
