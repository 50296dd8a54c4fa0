package dialer

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

func listOf(t *testing.T, entries ...string) AllowList {
	t.Helper()
	list, err := Parse(entries)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// Nothing is resolved or dialed here.
func TestTheListDecidesByNameAndResolvedAddress(t *testing.T) {
	for _, c := range []struct {
		entries, address, ip string
		want                 bool
	}{
		{"", "a.example:443", "192.0.2.1", false},
		{"a.example", "A.example.:443", "10.0.0.1", true},
		{"a.example", "ba.example:443", "10.0.0.1", false},
		{"a.example:443", "a.example:444", "10.0.0.1", false},
		{"*.example:443", "a.b.example:443", "10.0.0.1", true},
		{"*.example", "badexample:443", "10.0.0.1", false},
		{"*.example", "[fd00::1%a.example]:443", "fd00::1", false},
		{"*", "a.example:443", "192.0.2.1", true},
		{"*", "a.example:443", "10.0.0.1", false},
		{"*", "a.example:443", "100.64.0.1", false},
		{"*", "unix:/socket", "192.0.2.1", false},
		{"10.0.0.0/8:443", "a.example:443", "10.0.0.1", true},
		{"10.0.0.0/8", "a.example:443", "192.0.2.1", false},
		{"[fd00::/8]:443", "a.example:443", "fd00::1", true},
		{"* a.example 0.0.0.0/0", "a.example:443", "127.0.0.1", false},
		{"* a.example 0.0.0.0/0", "a.example:443", "0.0.0.0", false},
		{"* a.example 0.0.0.0/0", "a.example:443", "169.254.1.1", false},
		{"* a.example ::/0", "a.example:443", "::ffff:127.0.0.1", false},
		{"* a.example ::/0", "a.example:443", "fe80::1%eth0", false},
		{"* a.example ::/0", "a.example:443", "64:ff9b::a00:1", false},
		{"127.0.0.0/8", "a.example:443", "127.0.0.1", true},
		{"::1", "a.example:443", "::1", true},
		{"mine=a.example", "a.example:443", "10.0.0.1", true},
		{"other=a.example", "a.example:443", "10.0.0.1", false},
	} {
		if got := listOf(t, strings.Fields(c.entries)...).candidates("mine", c.address).allow(netip.MustParseAddr(c.ip)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestMalformedEntriesAreRejected(t *testing.T) {
	for _, text := range []string{"", ":443", "https://a.example", "a.example:0", "a.example:70000", "a*.example", "10.0.0.0/33", "root:a=a.example", "=a.example"} {
		if _, err := Parse([]string{text}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestClientsStayWithinTheListAndTheirBound(t *testing.T) {
	never := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a forbidden server was called") })
	unlisted, plain := httptest.NewTLSServer(never), httptest.NewServer(never)
	defer unlisted.Close()
	defer plain.Close()
	routes := http.NewServeMux()
	routes.Handle("/unlisted", http.RedirectHandler(unlisted.URL, http.StatusTemporaryRedirect))
	routes.Handle("/plain", http.RedirectHandler(plain.URL, http.StatusTemporaryRedirect))
	routes.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.Path) })
	listed := httptest.NewTLSServer(routes)
	defer listed.Close()

	dialer := listOf(t, "*", listed.Listener.Addr().String(), plain.Listener.Addr().String()).For("mine")
	config := dialer.RESTConfig(int64(len("/fits")))
	config.Insecure = true
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	get := func(path string) error {
		response, err := client.Get(listed.URL + path)
		if err != nil {
			return err
		}
		_, err = io.ReadAll(response.Body)
		return errors.Join(err, response.Body.Close())
	}
	for path, want := range map[string]error{"/fits": nil, "/unlisted": ErrNotAllowed, "/plain": ErrNotAllowed} {
		if err := get(path); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
	if _, cut := errors.AsType[*http.MaxBytesError](get("/longer")); !cut {
		t.Error("a longer answer was read")
	}
	for server, want := range map[*httptest.Server]error{listed: nil, unlisted: ErrNotAllowed} {
		if err := dialer.Check(t.Context(), server.Listener.Addr().String()); !errors.Is(err, want) {
			t.Errorf("checking %s: got %v, want %v", server.URL, err, want)
		}
	}
}

func TestAFailureOfDNSIsNoRefusal(t *testing.T) {
	entries := listOf(t, "10.0.0.0/8").candidates("mine", "a.example:443")
	for _, answer := range []net.DNSError{{IsTimeout: true}, {IsTemporary: true}, {IsNotFound: true}} {
		if err := entries.checkResolved(nil, &answer); !errors.Is(err, ErrUnreachable) || errors.Is(err, ErrNotAllowed) != answer.IsNotFound {
			t.Errorf("%+v: got %v", answer, err)
		}
	}
}
