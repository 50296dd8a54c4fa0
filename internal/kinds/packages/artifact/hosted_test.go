package artifact

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// pull gets the package shop with other options.
func (s *server) pull(change func(*Options)) error {
	options := s.options()
	change(&options)
	_, err := clientWith(s.t, options).Resolve(s.t.Context(), Request{Source: s.source("shop")})
	return err
}

func failsWith(t *testing.T, err, kind error, part string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), password) {
		t.Errorf("got %v, want %v with %q", err, kind, part)
	}
}

func TestEveryRequestIsRepeatedAfterA429(t *testing.T) {
	t.Parallel()
	s := serve(t)
	var seen sync.Map
	s.fault.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		_, isRepeated := seen.LoadOrStore(r.Method+r.URL.Path, true)
		if !isRepeated {
			w.WriteHeader(http.StatusTooManyRequests)
		}
		return !isRepeated
	}))
	s.push(built("shop", "1.0.0"))
	seen.Clear()
	_, err := s.resolve("shop", "")
	succeeds(t, err)
}

func TestRetriesAreBounded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		retryAfter string
		deadline   time.Duration
		requests   int32
	}{
		{"soon", time.Hour, maxRetries + 1}, {"25", 25 * time.Second, 1}, {"60", time.Hour, 1}, {time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), time.Hour, 1},
	} {
		s := serve(t)
		var requests atomic.Int32
		s.on("/token", func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Retry-After", c.retryAfter)
			http.Error(w, `{"details": "quota used up"}`, http.StatusTooManyRequests)
		})
		ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
		_, err := s.client().Pin(ctx, s.source("shop"), "1.0.0")
		cancel()
		if failsWith(t, err, ErrUnavailable, "quota used up"); requests.Load() != c.requests {
			t.Errorf("%+v: %d requests", c, requests.Load())
		}
	}
}

func TestARegistrysReasonIsBoundedText(t *testing.T) {
	t.Parallel()
	s, storage := serve(t), serve(t)
	s.push(built("shop", "1.0.0"))
	for body, want := range map[string]string{
		`{"errors": [{"message": "not\n\u001bscanned"}, {"code": "DENIED"}]}`: ": not scanned; DENIED)",
		`{"message": "for-` + password + ` has expired"}`:                     ": * has expired)",
		"blocked\r\n":                          ": blocked)",
		"<html>a page</html>":                  "Precondition Failed)",
		strings.Repeat("x", maxRefusalBytes):   ": " + strings.Repeat("x", quote.MaxLength-1) + "…)",
		strings.Repeat("x", maxRefusalBytes+1): "Precondition Failed)",
	} {
		s.on("/manifests/", func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPreconditionFailed)
			_, _ = io.WriteString(w, body)
		})
		_, err := s.resolve("shop", "")
		failsWith(t, err, errRejected, want)
	}
	s.on("/blobs/", http.RedirectHandler(storage.URL+"/?signature="+password, http.StatusTemporaryRedirect).ServeHTTP)
	_, err := s.resolve("shop", "")
	failsWith(t, err, dialer.ErrNotAllowed, storage.address())
}

// tunnelTo is a proxy that asks for a login, and forbids all but one address.
func tunnelTo(address string, asked *atomic.Int32) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1); r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("krop:"+password)) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if r.Method != http.MethodConnect || r.Host != address {
			http.Error(w, "rule 7 blocks krop:"+password, http.StatusForbidden)
			return
		}
		far := must(net.Dial("tcp", address))
		defer func() { _ = far.Close() }()
		if near, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer func() { _ = near.Close() }()
			_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
			go func() { _, _ = io.Copy(near, far) }()
			_, _ = io.Copy(far, near)
		}
	}
}

func TestAProxyIsUnderTheAllowList(t *testing.T) {
	t.Parallel()
	s, blocked, unlisted, login := serve(t), serve(t), serve(t), filepath.Join(t.TempDir(), "login")
	s.push(built("shop", "1.0.0"))
	var asked atomic.Int32
	proxy := httptest.NewServer(tunnelTo(s.address(), &asked))
	defer proxy.Close()
	through := func(direct ...string) func(*Options) {
		guarded := must(dialer.Parse([]string{s.address(), blocked.address()})).For("provider").Through(must(dialer.ParseProxy(proxy.URL, login, direct)))
		return func(o *Options) { o.Dial = guarded.DialContext }
	}
	succeeds(t, os.WriteFile(login, []byte("krop:old"), 0o600))
	proxied := through()

	failsWith(t, unlisted.pull(proxied), dialer.ErrNotAllowed, unlisted.address())
	failsWith(t, unlisted.pull(through(unlisted.address())), dialer.ErrNotAllowed, unlisted.address())
	if succeeds(t, s.pull(through(s.address()))); asked.Load() > 0 {
		t.Error("the proxy was asked for an address that is direct or not allowed")
	}
	failsWith(t, s.pull(proxied), ErrUnavailable, "the proxy answers 407")
	succeeds(t, os.WriteFile(login, []byte("krop:"+password+"\n"), 0o600))
	succeeds(t, s.pull(proxied))
	failsWith(t, blocked.pull(proxied), dialer.ErrNotAllowed, blocked.address()+": the proxy answers 403 Forbidden: rule 7")
	proxy.Close()
	failsWith(t, s.pull(proxied), ErrUnavailable, "the proxy can't be reached")
}

func TestDockersFormsOfCredentials(t *testing.T) {
	s, dir := serve(t), t.TempDir()
	s.push(built("shop", "1.0.0"))
	s.fault.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		if r.PostFormValue("refresh_token") == "identity" {
			_, _ = io.WriteString(w, `{"access_token": "for-`+password+`"}`)
			return true
		}
		return false
	}))
	fill := strings.NewReplacer("HOST", s.address(), "PASSWORD", password).Replace
	pull := func(key, content string) error {
		return s.pull(func(o *Options) { o.Keychain = must(PullSecret(map[string][]byte{key: []byte(fill(content))})) })
	}
	succeeds(t, pull(".dockercfg", `{"https://HOST": {"username": "u", "password": "PASSWORD", "email": "u@example.org"}}`))
	succeeds(t, pull(".dockerconfigjson", "\ufeff"+`{"auths": {"HOST": {"identitytoken": "identity"}}}`))
	succeeds(t, pull(".dockerconfigjson", `{"auths": {"HOST": {"registrytoken": "for-PASSWORD"}, "HOST/team": {}}}`))
	failsWith(t, pull(".dockerconfigjson", `{"auths": {"HOST/other": {"auth": "dTpw"}}}`), ErrDenied, "the Secret has no login for "+s.source("shop"))

	const withHelper = `{"auths": {"HOST": {}}, "credsStore": "test"}`
	succeeds(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(fill(withHelper)), 0o600))
	succeeds(t, os.WriteFile(filepath.Join(dir, "docker-credential-test"), fmt.Appendf(nil, "#!/bin/sh\necho '{\"Username\": \"u\", \"Secret\": %q}'", password), 0o700))
	t.Setenv("PATH", dir)
	t.Setenv("DOCKER_CONFIG", dir)
	succeeds(t, s.pull(func(o *Options) { o.Keychain = UserKeychain() }))
	failsWith(t, pull(".dockerconfigjson", withHelper), ErrDenied, "the Secret has no login for "+s.address())
}
