package remote

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// redirecting answers each request with a redirect, and opens no connection.
type redirecting struct {
	location string
	requests int
}

func (r *redirecting) RoundTrip(*http.Request) (*http.Response, error) {
	r.requests++
	return &http.Response{StatusCode: http.StatusTemporaryRedirect, Header: http.Header{"Location": {r.location}}, Body: http.NoBody}, nil
}

func TestAWorkspaceMayRedirectOnlyAWatchToKropOnItsServer(t *testing.T) {
	config, err := ParseWorkspace(kubeconfig(server, token))
	if err != nil {
		t.Fatal(err)
	}
	const watch, krop = "?watch=true", "/services/krop/a/b"
	for _, c := range []struct {
		method, query, location string
		requests                int
	}{
		{http.MethodGet, watch, krop, 2},
		{http.MethodGet, "", krop, 1},
		{http.MethodDelete, watch, krop, 1},
		{http.MethodGet, watch, "", 1},
		{http.MethodGet, watch, "%", 1},
		{http.MethodGet, watch, "/clusters/other", 1},
		{http.MethodGet, watch, "/services/krop/%2e%2e/other", 1},
		{http.MethodGet, watch, "//other.invalid" + krop, 1},
		{http.MethodGet, watch, "https://kcp.invalid:1" + krop, 1},
		{http.MethodGet, watch, "http://kcp.invalid" + krop, 1},
	} {
		workspace := &redirecting{location: c.location}
		response, err := config.WrapTransport(workspace).RoundTrip(httptest.NewRequest(c.method, "https://kcp.invalid/clusters/a"+c.query, nil))
		if err != nil || workspace.requests != c.requests || response.Header.Get("Location") != "" {
			t.Errorf("%+v: %d requests, and the client gets %v, %v", c, workspace.requests, response, err)
		}
	}
}
