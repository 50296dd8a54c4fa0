package hostaccess

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/connrotation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
	"go.opendefense.cloud/krop/pkg/transport/remote"
)

const (
	// maxObjectBytes bounds an answer about one object. API servers store at most 3 MiB.
	maxObjectBytes = 4 << 20
	// maxListBytes bounds a list or a watch: the metadata of some 40,000 objects.
	maxListBytes = 64 << 20
)

// Link is the connections to one cluster with one kubeconfig. Safe for concurrent use.
type Link struct {
	// Config makes clients that share these connections.
	Config *rest.Config

	client      rest.Interface
	connections *connrotation.Dialer
	closed      atomic.Bool
	// addressField is the field of the kubeconfig that the allow list applies to.
	addressField string
}

// Dial checks a provider's kubeconfig, and returns a link that connects when it is used. The error is a *Problem.
func (c *Connector) Dial(ctx context.Context, provider logicalcluster.Name, kubeconfig []byte) (*Link, error) {
	user, proxy, err := remote.ParseWithProxy(kubeconfig)
	if err != nil {
		return nil, rejected(err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	guard, field, address := c.Allowed.For(provider), "cluster.server", addressOf(user.Host)
	guarded := guard.RESTConfig(maxListBytes)
	if proxy != nil {
		field, address, guarded.Dial = "cluster.proxy-url", dialer.AddressOf(proxy), guard.Tunnel(proxy)
	}
	if err := guard.Check(ctx, address); errors.Is(err, dialer.ErrNotAllowed) && !errors.Is(err, dialer.ErrUnreachable) {
		return nil, rejected(field + ": " + address + ": " + dialer.ErrNotAllowed.Error())
	}
	link, err := newLink(user, guarded)
	if err != nil {
		return nil, rejected("no client can be made of the kubeconfig")
	}
	link.addressField = field
	return link, nil
}

func rejected(message string) *Problem {
	return &Problem{Reason: v1alpha1.ReasonKubeconfigRejected, Message: message}
}

// addressOf is the host:port of a URL that remote.Parse has taken.
func addressOf(server string) string {
	parsed, err := url.Parse(server)
	if err != nil {
		return ""
	}
	return dialer.AddressOf(parsed)
}

func newLink(user, guarded *rest.Config) (*Link, error) {
	link := &Link{connections: connrotation.NewDialer(guarded.Dial)}
	user.Dial, user.Proxy, user.UserAgent = link.dial, guarded.Proxy, guarded.UserAgent
	user.Wrap(guarded.WrapTransport)
	user.Wrap(func(next http.RoundTripper) http.RoundTripper { return smallObjects{next} })
	transport, err := rest.TransportFor(user)
	if err != nil {
		return nil, err
	}
	link.Config = &rest.Config{Host: user.Host, Transport: transport, QPS: -1, UserAgent: user.UserAgent, WarningHandler: guarded.WarningHandler}
	client, err := discovery.NewDiscoveryClientForConfig(link.Config)
	if err != nil {
		return nil, err
	}
	link.client = client.RESTClient()
	return link, nil
}

func (l *Link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if l.closed.Load() {
		return nil, dialer.ErrUnreachable
	}
	connection, err := l.connections.DialContext(ctx, network, address)
	if l.closed.Load() { // Close may have missed it
		l.connections.CloseAll()
	}
	return connection, err
}

// Close ends all calls that are under way, and fails later ones.
func (l *Link) Close() {
	l.closed.Store(true)
	l.connections.CloseAll()
}

// smallObjects bounds the answers that krop reads many of at a time.
type smallObjects struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper. Those who read a selector's objects or an OpenAPI document have limits of their own.
func (t smallObjects) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	isMany := strings.Contains(request.Header.Get("Accept"), "PartialObjectMetadata") || request.URL.Query().Has("limit") ||
		request.URL.Query().Has("labelSelector") || strings.Contains(request.URL.Path, "/openapi/v3/api")
	if err == nil && !isMany && !channel.IsUpgraded(request, response) {
		response.Body = http.MaxBytesReader(nil, response.Body, maxObjectBytes)
	}
	return response, err
}
