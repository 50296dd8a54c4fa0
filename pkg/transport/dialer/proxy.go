package dialer

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	// lookupTimeout leaves time for the proxy at sites whose DNS never answers for public names.
	lookupTimeout = 2 * time.Second
	// maxProxyAnswer bounds the headers and the body of an answer to CONNECT.
	maxProxyAnswer = 64 << 10
)

// Proxy is an HTTP proxy, usually the administrator's. net/http's own support can't ask a proxy for an IP address that was checked.
type Proxy struct {
	url       *url.URL
	loginFile string
	direct    AllowList
}

// ParseProxy returns nil without an address. loginFile has USER:PASSWORD, and may be empty. direct has the addresses that are called
// without the proxy, in the form of Parse. No error quotes the address, which may have a password.
func ParseProxy(address, loginFile string, direct []string) (*Proxy, error) {
	if address == "" {
		if loginFile != "" || len(direct) > 0 {
			return nil, errors.New("--registry-proxy-login-file and --registry-no-proxy need --registry-proxy")
		}
		return nil, nil
	}
	at, err := url.Parse(address)
	if err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Hostname() == "" || at.RequestURI() != "/" {
		return nil, errors.New("--registry-proxy: expected http://HOST:PORT or https://HOST:PORT")
	}
	if at.User != nil {
		return nil, errors.New("--registry-proxy: put the login into --registry-proxy-login-file, since flags are not secret")
	}
	proxy := &Proxy{url: at, loginFile: loginFile}
	if proxy.direct, err = Parse(direct); err != nil {
		return nil, fmt.Errorf("--registry-no-proxy has an invalid entry: %w", err)
	}
	if _, err := proxy.login(); err != nil {
		return nil, err
	}
	return proxy, nil
}

// login is read for each connection, so that it can be rotated.
func (p *Proxy) login() (string, error) {
	if user := p.url.User; user != nil {
		password, _ := user.Password()
		return user.Username() + ":" + password, nil
	}
	if p.loginFile == "" {
		return "", nil
	}
	content, err := os.ReadFile(p.loginFile)
	if err != nil {
		return "", fmt.Errorf("--registry-proxy-login-file: %w", err)
	}
	if !strings.Contains(string(content), ":") {
		return "", errors.New("--registry-proxy-login-file: expected USER:PASSWORD")
	}
	return strings.TrimRight(string(content), "\r\n"), nil
}

// Through returns a dialer with the same allow list that uses a proxy, unless that is nil. It is for protocols in which the client
// speaks first, such as TLS.
func (d Dialer) Through(proxy *Proxy) Dialer {
	d.proxy = proxy
	return d
}

func (d Dialer) dialByProxy(ctx context.Context, entries candidates, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	looking, stop := context.WithTimeout(ctx, lookupTimeout)
	defer stop()
	ips, unresolved := net.DefaultResolver.LookupNetIP(looking, "ip", host)
	if direct := d.proxy.direct.candidates(d.workspace, address); direct.haveName() || slices.ContainsFunc(ips, direct.allow) {
		return entries.dial(ctx, address)
	}
	target, err := entries.proxyTarget(host, ips, unresolved)
	if err != nil {
		return nil, errors.Join(err, unresolved)
	}
	tunnel, err := d.proxy.connect(ctx, net.JoinHostPort(target, port))
	if err != nil && !errors.As(err, new(*ProxyError)) {
		err = errors.Join(&ProxyError{}, err)
	}
	return tunnel, err
}

// haveName says whether the administrator has listed the name or its suffix.
func (c candidates) haveName() bool {
	return slices.ContainsFunc(c, func(e entry) bool { return e.name != "" && e.name != "*" })
}

// proxyTarget is what the proxy is asked for. Only a listed name is left to the proxy's DNS: any other could lead elsewhere there.
func (c candidates) proxyTarget(host string, ips []netip.Addr, unresolved error) (string, error) {
	allowed := slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return !c.allow(ip) })
	// A proxy may read a malformed name as another than the one whose suffix is listed.
	isName := len(validation.IsDNS1123Subdomain(strings.TrimSuffix(strings.ToLower(host), "."))) == 0
	if isName && c.haveName() && len(allowed) == len(ips) {
		return host, nil
	}
	if len(allowed) == 0 {
		return "", c.checkResolved(ips, unresolved)
	}
	// IPv4 comes first, since many proxies have no IPv6.
	first := slices.MinFunc(allowed, func(a, b netip.Addr) int { return cmp.Compare(a.Unmap().BitLen(), b.Unmap().BitLen()) })
	return first.Unmap().WithZone("").String(), nil
}

func (p *Proxy) connect(ctx context.Context, target string) (net.Conn, error) {
	dial := new(net.Dialer).DialContext
	if p.url.Scheme == "https" {
		dial = new(tls.Dialer).DialContext
	}
	connection, err := dial(ctx, "tcp", AddressOf(p.url))
	if err != nil {
		return nil, err
	}
	return p.open(ctx, connection, target)
}

// open makes a tunnel of a connection to the proxy, or closes it.
func (p *Proxy) open(ctx context.Context, connection net.Conn, target string) (net.Conn, error) {
	keep := context.AfterFunc(ctx, func() { _ = connection.Close() })
	if err := p.ask(connection, target); !keep() || err != nil {
		_ = connection.Close()
		return nil, cmp.Or(err, ctx.Err())
	}
	return connection, nil
}

func (p *Proxy) ask(connection net.Conn, target string) error {
	login, err := p.login()
	if err != nil {
		return err
	}
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target, Header: http.Header{"User-Agent": {"krop"}}}
	if login != "" {
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	}
	if err := request.Write(connection); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(connection, maxProxyAnswer)), request)
	if err != nil {
		return err
	}
	return CheckTunnel(request, response)
}

// ProxyError says that a proxy has opened no tunnel. Providers may see it, but consumers may not.
type ProxyError struct {
	// Code is 0 if the proxy has not answered.
	Code int
	// Reason is the proxy's own, as bounded text.
	Reason string
	// untrusted says that krop has rejected the proxy's certificate.
	untrusted bool
}

// Error doesn't name the proxy.
func (e *ProxyError) Error() string {
	if e.untrusted {
		return "the proxy's certificate is not from an authority that krop's system trusts, has expired, or is for another name"
	}
	if e.Code == 0 {
		return "the proxy can't be reached, or does not answer"
	}
	return "the proxy answers " + e.Reason
}

// Unwrap is ErrNotAllowed if the proxy forbids the address, and else ErrUnreachable.
func (e *ProxyError) Unwrap() error {
	if e.Code == http.StatusForbidden {
		return ErrNotAllowed
	}
	return ErrUnreachable
}

// CheckTunnel returns a *ProxyError unless a CONNECT has succeeded. It quotes no page of HTML: those describe the proxy's network.
func CheckTunnel(request *http.Request, response *http.Response) error {
	if response.StatusCode == http.StatusOK {
		return nil
	}
	reason := response.Status
	if response.ContentLength > 0 && strings.HasPrefix(response.Header.Get("Content-Type"), "text/plain") {
		if body, err := io.ReadAll(io.LimitReader(response.Body, maxProxyAnswer)); err == nil {
			reason += ": " + string(body)
		}
	}
	return &ProxyError{Code: response.StatusCode, Reason: quote.Text(reason, quote.SecretsOf(request.Header.Get("Proxy-Authorization"))...)}
}
