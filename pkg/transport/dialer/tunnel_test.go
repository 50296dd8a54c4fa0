package dialer

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// tunnelThrough asks a proxy for an address that is on no list, and returns the error.
func tunnelThrough(t *testing.T, proxy *httptest.Server, allowed string) error {
	t.Helper()
	at, err := url.Parse(proxy.URL)
	if err != nil {
		t.Fatal(err)
	}
	at.User = url.UserPassword("anna", "hunter2")
	connection, err := listOf(t, allowed).For("mine").Tunnel(at)(t.Context(), "tcp", "cluster.invalid:6443")
	if err != nil {
		return err
	}
	return connection.Close()
}

func TestATunnelNeedsItsProxyOnTheListAndNothingElse(t *testing.T) {
	asked := make(chan string, 3)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked <- r.Method + " " + r.Host + " " + r.Header.Get("Proxy-Authorization")
	}))
	defer proxy.Close()
	address := proxy.Listener.Addr().String()
	for _, allowed := range []string{"cluster.invalid", "*", "other=" + address} {
		if err := tunnelThrough(t, proxy, allowed); !errors.Is(err, ErrNotAllowed) || len(asked) > 0 {
			t.Fatalf("%s: got %v, and %d requests", allowed, err, len(asked))
		}
	}
	if err := tunnelThrough(t, proxy, address); err != nil {
		t.Fatal(err)
	}
	if got := <-asked; got != "CONNECT cluster.invalid:6443 Basic YW5uYTpodW50ZXIy" {
		t.Errorf("the proxy got %q", got)
	}
}

func TestATunnelQuotesOnlyTheCodeOfAnAnswer(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "an internal page for anna:hunter2", http.StatusProxyAuthRequired)
	}))
	defer proxy.Close()
	err := tunnelThrough(t, proxy, proxy.Listener.Addr().String())
	if err == nil || err.Error() != "the proxy answers 407 Proxy Authentication Required" {
		t.Errorf("got %v", err)
	}
}

func TestAnUntrustedProxyGetsNoLogin(t *testing.T) {
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the proxy was asked") }))
	defer proxy.Close()
	if err := tunnelThrough(t, proxy, proxy.Listener.Addr().String()); err == nil || !strings.Contains(err.Error(), "the proxy's certificate") {
		t.Errorf("got %v", err)
	}
}
