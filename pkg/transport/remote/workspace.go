package remote

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"k8s.io/client-go/rest"
)

// kropPaths begins the paths that kcp's front-proxy sends to krop.
const kropPaths = "/services/krop/"

// ParseWorkspace is Parse for a workspace of kcp. Its clients follow one kind of redirect: that of a watch to krop, on the same server.
func ParseWorkspace(kubeconfig []byte) (*rest.Config, error) {
	config, err := Parse(kubeconfig)
	if err != nil {
		return nil, err
	}
	config.WrapTransport = func(next http.RoundTripper) http.RoundTripper { return distrusting{watchFollower{next}} }
	return config, nil
}

// watchFollower follows the redirect itself. An http.Client would quote the new URL in its errors, and with it the ticket.
type watchFollower struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t watchFollower) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusTemporaryRedirect || request.Method != http.MethodGet || !request.URL.Query().Has("watch") {
		return response, err
	}
	target, err := request.URL.Parse(response.Header.Get("Location"))
	if err != nil || !isKropAt(request.URL, target) {
		return response, nil
	}
	_ = response.Body.Close() // only the headers count
	redirected := request.Clone(request.Context())
	redirected.URL = target
	return t.next.RoundTrip(redirected)
}

// WrappedRoundTripper lets client-go close idle connections.
func (t watchFollower) WrappedRoundTripper() http.RoundTripper { return t.next }

func isKropAt(server, target *url.URL) bool {
	return target.Scheme == server.Scheme && target.Host == server.Host && strings.HasPrefix(path.Clean(target.Path), kropPaths)
}
