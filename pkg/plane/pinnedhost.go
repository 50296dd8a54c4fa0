package plane

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"
)

// WithPinnedHost returns the same planes, but only one cluster counts as the host: the one in pins, or else the first one that
// answers. Config.HostIdentity replaces it. Requests to any other one fail with ErrWrongHost and ErrNotReachable, whichever client
// makes them.
func (s *Set) WithPinnedHost(pins HostPins) (*Set, error) {
	if s.host == nil {
		return s, nil
	}
	host, identity, err := pinnedTo(s.host.config, pins)
	if err != nil {
		return nil, err
	}
	pinned := *s
	if pinned.host, err = newHostConnection(host, s.host.namespaces, s.limits); err != nil {
		return nil, err
	}
	identity.accepted = s.acceptedHost
	pinned.hostIdentity = identity
	return &pinned, nil
}

// VerifyHost checks the host's identity now. It fails with ErrWrongHost, with ErrHostNotPinned, or because the host or the pins can't be
// read. It returns nil if there is no host, or the set is not from WithPinnedHost.
func (s *Set) VerifyHost(ctx context.Context) error {
	if s.hostIdentity == nil {
		return nil
	}
	return s.hostIdentity.verify(ctx, time.Now())
}

// harmlessMaxAge is how old a comparison may be before a dry run or an access review. They change nothing, and come in numbers.
const harmlessMaxAge = time.Second

// pinnedHost compares the host's identity before each write, and after each answer that says what exists. Doing so once per
// connection is not enough: behind a gateway, or in kcp, the cluster changes while the connection stays.
type pinnedHost struct {
	next     http.RoundTripper
	identity *hostIdentity
}

// RoundTrip implements http.RoundTripper.
func (p pinnedHost) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := p.verifyBefore(request); err != nil {
		if request.Body != nil {
			_ = request.Body.Close()
		}
		return nil, err
	}
	response, err := p.next.RoundTrip(request)
	if err != nil || request.Method != http.MethodGet && response.StatusCode < http.StatusBadRequest {
		return response, err
	}
	if err := p.verify(request.Context(), 0); err != nil {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

func (p pinnedHost) verifyBefore(request *http.Request) error {
	switch {
	case request.Method == http.MethodGet:
		return nil
	case request.URL.Query().Has("dryRun"), strings.HasSuffix(request.URL.Path, "/authorization.k8s.io/v1/selfsubjectaccessreviews"):
		return p.verify(request.Context(), harmlessMaxAge)
	default:
		return p.verify(request.Context(), 0)
	}
}

func (p pinnedHost) verify(ctx context.Context, maxAge time.Duration) error {
	if err := p.identity.verify(ctx, time.Now().Add(-maxAge)); !errors.Is(err, ErrHostNotPinned) {
		return reach(err)
	}
	return nil
}
