package dialer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/url"

	"k8s.io/klog/v2"
)

// AddressOf is the host:port of an http or https URL.
func AddressOf(at *url.URL) string {
	port := "443"
	if at.Scheme == "http" {
		port = "80"
	}
	return net.JoinHostPort(at.Hostname(), cmp.Or(at.Port(), port))
}

// Tunnel returns a function that connects through a tenant's own HTTP proxy. Only the proxy has to be allowed: the address behind it is
// in the tenant's network. The function returns ErrNotAllowed, ErrUnreachable or a *ProxyError.
func (d Dialer) Tunnel(at *url.URL) func(ctx context.Context, network, address string) (net.Conn, error) {
	proxy := &Proxy{url: at}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		connection, err := d.DialContext(ctx, network, AddressOf(at))
		if err != nil {
			return nil, err
		}
		if at.Scheme == "https" {
			connection = tls.Client(connection, &tls.Config{ServerName: at.Hostname(), MinVersion: tls.VersionTLS12})
		}
		connection, err = proxy.open(ctx, connection, address)
		if _, isAnswer := errors.AsType[*ProxyError](err); err == nil || isAnswer {
			return connection, err
		}
		klog.FromContext(ctx).Info("the proxy of a tenant has opened no tunnel", "cluster", d.workspace, "err", err)
		return nil, &ProxyError{}
	}
}
