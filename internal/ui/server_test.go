package ui_test

import (
	"net/http"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/ui"
)

// serve serves the page for a workspace that isn't there.
func serve(t *testing.T) *ui.Server {
	t.Helper()
	server, err := ui.Listen(ui.Config{REST: &rest.Config{Host: "https://127.0.0.1:1/clusters/root:nowhere"}})
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(t.Context()) }()
	return server
}

func TestOnlyThePageMayAsk(t *testing.T) {
	t.Parallel()
	server := serve(t)
	root := server.URL()[:strings.Index(server.URL()[len("http://"):], "/")+len("http://")]
	for name, ask := range map[string]struct {
		url    string
		change func(*http.Request)
		want   int
	}{
		"the page's script":                {server.URL() + "app.js", func(*http.Request) {}, http.StatusOK},
		"without the token":                {root + "/app.js", func(*http.Request) {}, http.StatusNotFound},
		"with another token":               {root + "/ABCDEFGHIJKLMNOPQRSTUVWXYZ/app.js", func(*http.Request) {}, http.StatusNotFound},
		"a name that points here":          {server.URL() + "app.js", func(r *http.Request) { r.Host = "evil.example.org" }, http.StatusForbidden},
		"another page":                     {server.URL() + "app.js", func(r *http.Request) { r.Header.Set("Origin", "http://evil.example.org") }, http.StatusForbidden},
		"another page that hides its name": {server.URL() + "app.js", func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") }, http.StatusForbidden},
		"a write":                          {server.URL() + "api/instances", func(r *http.Request) { r.Method = http.MethodPost }, http.StatusMethodNotAllowed},
	} {
		t.Run(name, func(t *testing.T) {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, ask.url, nil)
			if err != nil {
				t.Fatal(err)
			}
			ask.change(request)
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = response.Body.Close() }()
			if response.StatusCode != ask.want {
				t.Errorf("answered with %s, want %d", response.Status, ask.want)
			}
			if policy := response.Header.Get("Content-Security-Policy"); ask.want == http.StatusOK && !strings.Contains(policy, "default-src 'none'") {
				t.Errorf("the policy is %q", policy)
			}
		})
	}
}

func TestServerListensOnThisMachineOnly(t *testing.T) {
	t.Parallel()
	if url := serve(t).URL(); !strings.HasPrefix(url, "http://127.0.0.1:") {
		t.Errorf("the address is %s", url)
	}
}
