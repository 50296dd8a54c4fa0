package dialer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/message/quote"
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
// in the tenant's network. The function returns ErrNotAllowed or a *ProxyError.
func (d Dialer) Tunnel(at *url.URL) func(ctx context.Context, network, address string) (net.Conn, error) {
	proxy := &Proxy{url: at}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		connection, err := d.DialContext(ctx, network, AddressOf(at))
		if errors.Is(err, ErrNotAllowed) {
			return nil, ErrNotAllowed
		}
		if err != nil {
			return nil, &ProxyError{}
		}
		if at.Scheme == "https" {
			connection = tls.Client(connection, &tls.Config{ServerName: at.Hostname(), MinVersion: tls.VersionTLS12})
		}
		connection, err = proxy.open(ctx, connection, address)
		if err != nil {
			password, _ := at.User.Password()
			klog.FromContext(ctx).Info("the proxy of a tenant has opened no tunnel", "cluster", d.workspace, "err", quote.Text(err.Error(), password))
			return nil, tunnelError(err)
		}
		return connection, nil
	}
}

// tunnelError has no words of the proxy. A tenant can name any allowed server as its proxy, and must not read it through krop's messages.
func tunnelError(err error) *ProxyError {
	if answer, is := errors.AsType[*ProxyError](err); is {
		return &ProxyError{Code: answer.Code, Reason: strings.TrimSpace(fmt.Sprintf("%d %s", answer.Code, http.StatusText(answer.Code)))}
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return &ProxyError{untrusted: isUntrusted}
}
