package artifact

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	// maxRequests is how many requests a client sends at one time.
	maxRequests = 16
	// answerTimeout ends the wait for a handshake, and for the beginning of an answer.
	answerTimeout = 20 * time.Second
	maxRedirects  = 10
	// maxAnswerBytes bounds the answers that the library reads by itself, and the layer of a Configuration.
	maxAnswerBytes = 32 << 20
	// maxAnswerHeaderBytes has room for signed addresses.
	maxAnswerHeaderBytes = 64 << 10
)

// Options say how a client reaches registries.
type Options struct {
	// Dial opens all connections, also to token servers and after redirects, and knows the proxy. If it is nil, the client connects
	// to any address, through the environment's proxy.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// CA has certificates in PEM that are trusted besides the system's.
	CA []byte
	// Keychain is nil for anonymous access.
	Keychain Keychain
	// PlainHTTP allows registries without TLS.
	PlainHTTP bool
}

// Client calls registries. It is safe for concurrent use.
type Client struct {
	options     Options
	connections *http.Transport
	slots       chan struct{}

	mutex sync.Mutex
	// secrets are those of the logins in use.
	secrets sets.Set[string]
}

// NewClient connects to nothing yet. The caller closes the client.
func NewClient(options Options) (*Client, error) {
	connections := &http.Transport{
		DialContext: options.Dial, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, ForceAttemptHTTP2: true,
		TLSHandshakeTimeout: answerTimeout, ResponseHeaderTimeout: answerTimeout, IdleConnTimeout: answerTimeout,
		MaxIdleConnsPerHost: maxRequests, MaxResponseHeaderBytes: maxAnswerHeaderBytes,
	}
	if options.Dial == nil {
		connections.Proxy, connections.DialContext = http.ProxyFromEnvironment, (&net.Dialer{Timeout: answerTimeout}).DialContext
		connections.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, request *http.Request, response *http.Response) error {
			return dialer.CheckTunnel(request, response)
		}
	}
	if len(options.CA) > 0 {
		pool, err := x509.SystemCertPool()
		if err != nil {
			pool = x509.NewCertPool()
		}
		if !pool.AppendCertsFromPEM(options.CA) {
			return nil, errors.New("the CA has no certificate in PEM")
		}
		connections.TLSClientConfig.RootCAs = pool
	}
	if options.Keychain == nil {
		options.Keychain = authn.NewMultiKeychain()
	}
	return &Client{options: options, connections: connections, slots: make(chan struct{}, maxRequests), secrets: sets.New[string]()}, nil
}

// Close ends the client's connections.
func (c *Client) Close() { c.connections.CloseIdleConnections() }

// guard is below all that the library does. The library would fall back to HTTP for private addresses, and follow redirects forever.
type guard struct{ *Client }

// RoundTrip implements http.RoundTripper.
func (g guard) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := g.check(request); err != nil {
		if request.Body != nil {
			_ = request.Body.Close()
		}
		return nil, err
	}
	response, err := g.send(request)
	if err != nil {
		return nil, withAddress(request, err)
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		g.keepOnlyReasons(response)
	}
	response.Body = http.MaxBytesReader(nil, response.Body, maxAnswerBytes+1)
	return response, nil
}

// isPing finds the first request to a registry.
func isPing(request *http.Request) bool { return request.Response == nil && request.URL.Path == "/v2/" }

func (g guard) check(request *http.Request) error {
	if request.URL.Scheme != "https" && !g.options.PlainHTTP {
		if isPing(request) {
			return errors.ErrUnsupported // the fallback: the error of HTTPS is the one to report
		}
		return ErrPlaintext
	}
	for redirects := 0; request.Response != nil && request.Response.Request != nil; request = request.Response.Request {
		if redirects++; redirects > maxRedirects {
			return errRedirects
		}
	}
	return nil
}

// NameOf checks a package's repository, and returns the name of the package.
func NameOf(repository string) (string, error) {
	if _, err := parseRepository(repository); err != nil {
		return "", err
	}
	return path.Base(repository), checkName(path.Base(repository))
}

// parseRepository doesn't quote its input, which may be a URL with a password.
func parseRepository(text string, options ...name.Option) (name.Repository, error) {
	repository, err := name.NewRepository(text, append(options, name.StrictValidation)...)
	if err != nil || path.Clean(text) != text || strings.HasPrefix(text, ".") {
		return repository, errors.New("expected a repository such as registry.example.com/team/database: in lower case, without scheme, tag or digest")
	}
	return repository, nil
}

// SplitReference takes REPOSITORY[:TAG][@DIGEST] apart. The version is the digest if there is one, else the tag.
func SplitReference(reference string) (repository, version string) {
	repository, digest, _ := strings.Cut(reference, "@")
	if colon := strings.LastIndex(repository, ":"); colon > strings.LastIndex(repository, "/") && strings.Contains(repository, "/") {
		repository, version = repository[:colon], repository[colon+1:]
	}
	if digest != "" {
		version = digest
	}
	return repository, version
}

// Beside is the repository of a package that is beside another.
func Beside(repository, name string) string { return path.Join(path.Dir(repository), name) }
