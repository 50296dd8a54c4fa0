// Package dialer connects to addresses that tenants choose, if the administrator's allow list has them. It checks the IP address of
// each connection, so that neither DNS nor a redirect leads anywhere else.
package dialer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"syscall"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// connectTimeout ends attempts that net/http continues after their request has ended.
const connectTimeout = 10 * time.Second

// Tenants may see these errors: they say nothing about krop's network.
var (
	ErrNotAllowed  = errors.New("krop's administrator has not allowed this address (--allowed-addresses)")
	ErrUnreachable = errors.New("the address can't be reached")
)

// Dialer connects on behalf of one workspace. Safe for concurrent use.
type Dialer struct {
	list      AllowList
	workspace logicalcluster.Name
	proxy     *Proxy // may be nil
}

// For returns the dialer for addresses that were chosen in a workspace.
func (l AllowList) For(workspace logicalcluster.Name) Dialer {
	return Dialer{list: l, workspace: workspace}
}

// Check says without connecting whether host:port is allowed now. If the name can't be resolved, the error is ErrUnreachable, and
// also ErrNotAllowed if it doesn't exist and no entry has it.
func (d Dialer) Check(ctx context.Context, address string) error {
	entries := d.list.candidates(d.workspace, address)
	if len(entries) == 0 {
		return ErrNotAllowed
	}
	host, _, _ := net.SplitHostPort(address)
	return entries.checkResolved(net.DefaultResolver.LookupNetIP(ctx, "ip", host))
}

func (c candidates) checkResolved(ips []netip.Addr, err error) error {
	answer, isOfDNS := errors.AsType[*net.DNSError](err)
	switch {
	case slices.ContainsFunc(ips, c.allow):
		return nil
	case err == nil:
		return ErrNotAllowed
	case !isOfDNS, !answer.IsNotFound, slices.ContainsFunc(c, func(e entry) bool { return e.name != "" }):
		return ErrUnreachable
	default:
		return errors.Join(ErrUnreachable, ErrNotAllowed)
	}
}

// DialContext opens a TCP connection to host:port. It logs the cause of a failure, and returns ErrNotAllowed, ErrUnreachable or a *ProxyError.
func (d Dialer) DialContext(ctx context.Context, network, address string) (connection net.Conn, err error) {
	switch entries := d.list.candidates(d.workspace, address); {
	case network != "tcp" || len(entries) == 0:
		err = ErrNotAllowed
	case d.proxy != nil:
		connection, err = d.dialByProxy(ctx, entries, address)
	default:
		connection, err = entries.dial(ctx, address)
	}
	if err == nil {
		return connection, nil
	}
	klog.FromContext(ctx).Info("an address of a tenant can't be called", "cluster", d.workspace, "address", quote.Text(address), "err", err)
	if ofProxy, is := errors.AsType[*ProxyError](err); is {
		return nil, ofProxy
	}
	if errors.Is(err, ErrNotAllowed) {
		return nil, ErrNotAllowed
	}
	return nil, ErrUnreachable
}

func (c candidates) dial(ctx context.Context, address string) (net.Conn, error) {
	guarded := net.Dialer{Timeout: connectTimeout, Control: func(_, resolved string, _ syscall.RawConn) error {
		if to, err := netip.ParseAddrPort(resolved); err != nil || !c.allow(to.Addr()) {
			return ErrNotAllowed
		}
		return nil
	}}
	return guarded.DialContext(ctx, "tcp", address)
}

// RESTConfig is for clients that speak only HTTPS, use no proxy and have no credentials. Reading more than maxAnswer bytes of a
// decompressed answer fails, unless that is a WebSocket. The caller adds host and authorities.
func (d Dialer) RESTConfig(maxAnswer int64) *rest.Config {
	return &rest.Config{
		UserAgent:      "krop",
		Dial:           d.DialContext,
		Proxy:          func(*http.Request) (*url.URL, error) { return nil, nil }, // nil would mean the environment's
		WarningHandler: rest.NoWarnings{},
		WrapTransport:  func(next http.RoundTripper) http.RoundTripper { return transport{next, maxAnswer} },
	}
}

type transport struct {
	next      http.RoundTripper
	maxAnswer int64
}

// RoundTrip implements http.RoundTripper. Redirects pass it too.
func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Scheme != "https" {
		if request.Body != nil {
			_ = request.Body.Close()
		}
		return nil, fmt.Errorf("it is not HTTPS: %w", ErrNotAllowed)
	}
	response, err := t.next.RoundTrip(request)
	if err == nil && !channel.IsUpgraded(request, response) {
		response.Body = http.MaxBytesReader(nil, response.Body, t.maxAnswer)
	}
	return response, err
}
