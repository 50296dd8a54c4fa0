package ui_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/ui"
)

func TestOnlyThePageMayWrite(t *testing.T) {
	t.Parallel()
	const passed = http.StatusUnprocessableEntity // the workspace has nothing
	header := func(key, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(key, value) }
	}
	for name, ask := range map[string]struct {
		allowWrites bool
		change      func(*http.Request)
		want        int
	}{
		"the page":          {true, func(*http.Request) {}, passed},
		"without the flag":  {false, func(*http.Request) {}, http.StatusMethodNotAllowed},
		"without the token": {true, func(r *http.Request) { r.URL.Path = "/" + strings.SplitN(r.URL.Path, "/", 3)[2] }, http.StatusNotFound},
		"without an origin": {true, func(r *http.Request) { r.Header.Del("Origin") }, http.StatusForbidden},
		"a hidden origin":   {true, header("Origin", "null"), http.StatusForbidden},
		"another site":      {true, header("Origin", "http://other.example.org"), http.StatusForbidden},
		"another port":      {true, header("Origin", "http://127.0.0.1"), http.StatusForbidden},
		"an HTML form":      {true, header("Content-Type", "text/plain"), http.StatusForbidden},
		"a link":            {true, func(r *http.Request) { r.Method = http.MethodGet }, http.StatusNotFound},
		"a name that points here": {true, func(r *http.Request) {
			r.Host = "other.example.org"
			r.Header.Set("Origin", "http://"+r.Host)
		}, http.StatusForbidden},
	} {
		t.Run(name, func(t *testing.T) {
			var reached atomic.Bool
			workspace := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				reached.Store(true)
				http.NotFound(w, r)
			}))
			defer workspace.Close()
			server, err := ui.Listen(ui.Config{REST: &rest.Config{Host: workspace.URL + "/clusters/root:team"}, AllowWrites: ask.allowWrites})
			if err != nil {
				t.Fatal(err)
			}
			go func() { _ = server.Serve(t.Context()) }()
			for _, path := range []string{"bind", "preview", "save"} {
				got := post(t, server.URL()+"api/"+path, ask.change)
				if hasReached := reached.Swap(false); got != ask.want || hasReached != (ask.want == passed) {
					t.Errorf("%s answered %d, want %d; reached the workspace: %t", path, got, ask.want, hasReached)
				}
			}
		})
	}
}

func post(t *testing.T, url string, change func(*http.Request)) (code int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(`{"name": "root:provider:caches.example.org"}`))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Origin", "http://"+request.Host)
	request.Header.Set("Content-Type", "application/json")
	change(request)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}
