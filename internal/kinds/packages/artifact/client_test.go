package artifact

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const password = "hunter2-hunter2"

// server is a registry with the referrers API and a token server, whose answers a test can replace.
type server struct {
	*httptest.Server
	t testing.TB
	// fault returns whether it has answered.
	fault atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
}

func serve(t testing.TB) *server {
	quiet := log.New(io.Discard, "", 0)
	s, content := &server{t: t}, registry.New(registry.Logger(quiet), registry.WithReferrersSupport(true))
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, given, _ := r.BasicAuth()
		switch fault := s.fault.Load(); {
		case fault != nil && (*fault)(w, r):
		case r.URL.Path == "/token" && given == password:
			fmt.Fprintf(w, `{"token": "for-%s"}`, password)
		case r.Header.Get("Authorization") == "Bearer for-"+password:
			content.ServeHTTP(w, r)
		default:
			w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="https://%s/token"`, r.Host))
			http.Error(w, "wrong password "+given, http.StatusUnauthorized)
		}
	}))
	s.Config.ErrorLog, s.EnableHTTP2 = quiet, true
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// on replaces the answers to all paths with this part.
func (s *server) on(part string, answer http.HandlerFunc) {
	s.fault.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, part) {
			answer(w, r)
		}
		return strings.Contains(r.URL.Path, part)
	}))
}

func (s *server) address() string { return s.Listener.Addr().String() }

func (s *server) source(name string) string { return s.address() + "/team/" + name }

func (s *server) ca() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
}

// options are the server's, with only this registry allowed.
func (s *server) options() Options {
	return Options{Dial: must(dialer.Parse([]string{s.address()})).For("provider").DialContext, CA: s.ca(), Keychain: Password("provider", password)}
}

func clientWith(t testing.TB, options Options) *Client {
	client := must(NewClient(options))
	t.Cleanup(client.Close)
	return client
}

func (s *server) client() *Client { return clientWith(s.t, s.options()) }

func (s *server) push(packages ...*Package) {
	s.t.Helper()
	client := s.client()
	for _, p := range packages {
		succeeds(s.t, client.Push(s.t.Context(), s.source(p.Name), &Graph{Packages: []*Package{p}}, PushOptions{}))
	}
}

func (s *server) resolve(name, version string) (*Graph, error) {
	return s.client().Resolve(s.t.Context(), Request{Source: s.source(name), Version: version})
}

func TestALayoutCarriesAGraphToAnotherRegistry(t *testing.T) {
	t.Parallel()
	here, there, dir := serve(t), serve(t), filepath.Join(t.TempDir(), "layout")
	pinned := built("base", "1.0.0")
	here.push(pinned, built("base", "1.1.0"), built("net", "1.0.0", "base "+pinned.Digest), built("net", "2.0.0"), built("shop", "1.0.0", "net ^1", "base ^1"))
	graph := must(here.resolve("shop", ""))
	if got := fmt.Sprint(graph.Packages); got != "[base 1.0.0 net 1.0.0 shop 1.0.0]" || len(graph.Root().Objects) != 1 {
		t.Fatal(got)
	}
	succeeds(t, graph.WriteLayout(dir))
	succeeds(t, graph.WriteLayout(dir))
	succeeds(t, there.client().Push(t.Context(), there.source("shop"), must(ReadLayout(dir)), PushOptions{}))
	for i, p := range must(there.resolve("shop", graph.Root().Digest)).Packages {
		if p.Digest != graph.Packages[i].Digest {
			t.Errorf("%s has another digest", p)
		}
	}
	for _, taken := range []string{dir, filepath.Dir(dir)} {
		if err := (&Graph{Packages: []*Package{pinned}}).WriteLayout(taken); err == nil {
			t.Errorf("%s was overwritten", taken)
		}
	}
	succeeds(t, os.WriteFile(blobPath(dir, hashOf(pinned.Layer)), pinned.Layer[1:], 0o600))
	if _, err := ReadLayout(dir); !errors.Is(err, ErrDamaged) {
		t.Errorf("a damaged layout: %v", err)
	}
}

func TestAVersionIsOnlyReplacedByForce(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.push(built("shop", "1.0.0"), built("shop", "1.0.0"))
	graph := &Graph{Packages: []*Package{built("base", "1.0.0"), built("shop", "1.0.0", "base ^1")}}
	if err := s.client().Push(t.Context(), s.source("shop"), graph, PushOptions{}); !errors.Is(err, ErrExists) {
		t.Errorf("got %v", err)
	}
	if _, err := s.resolve("base", ""); err == nil {
		t.Error("a refused push has written a dependency")
	}
	succeeds(t, s.client().Push(t.Context(), s.source("shop"), graph, PushOptions{Force: true}))
	if got := must(s.resolve("shop", "")).Root(); got.Digest != graph.Root().Digest {
		t.Errorf("got %s", got.Digest)
	}
}

// recompressed is the package as another compressor builds it.
func recompressed(t *testing.T, p *Package) *Package {
	t.Helper()
	var layer bytes.Buffer
	writer := must(gzip.NewWriterLevel(&layer, gzip.NoCompression))
	must(writer.Write(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(p.Layer)))))))
	succeeds(t, writer.Close())
	manifest := must(v1.ParseManifest(bytes.NewReader(p.Manifest)))
	manifest.Layers[0] = describe(layerType, layer.Bytes())
	return must(Read(must(json.Marshal(manifest)), layer.Bytes()))
}

func TestAVersionKeepsItsDigestIfOnlyTheCompressionDiffers(t *testing.T) {
	t.Parallel()
	s, earlier := serve(t), recompressed(t, built("shop", "1.0.0"))
	s.push(earlier)
	graph := &Graph{Packages: []*Package{built("shop", "1.0.0")}}
	succeeds(t, s.client().Push(t.Context(), s.source("shop"), graph, PushOptions{}))
	if got := must(s.resolve("shop", "")).Root(); got.Digest != earlier.Digest || graph.Root().Digest != earlier.Digest {
		t.Errorf("the registry has %s and the graph %s, want %s", got.Digest, graph.Root().Digest, earlier.Digest)
	}
	for what, packages := range map[string][]*Package{
		"other objects": {must(Build(earlier.Header, []*unstructured.Unstructured{function("shop", "example.org:9444")}))},
		"a dependency":  {built("shop", "1.0.0"), built("mall", "1.0.0", "shop ^1")},
	} {
		graph := &Graph{Packages: packages}
		if err := s.client().Push(t.Context(), s.source(graph.Root().Name), graph, PushOptions{}); !errors.Is(err, ErrExists) {
			t.Errorf("%s: got %v", what, err)
		}
	}
}

// pagesOf answers with pages of tags 0.N.0, and 1.0.0 on the last.
func pagesOf(pages, size int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		page, _ := strconv.Atoi(r.URL.Query().Get("last"))
		tags := []string{"1.0.0"}
		if page < pages {
			w.Header().Set("Link", fmt.Sprintf(`<%s?last=%d>; rel="next"`, r.URL.Path, page+1))
			tags = nil
			for i := range size {
				tags = append(tags, fmt.Sprintf("0.%d.0", page*size+i))
			}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"tags": tags})
	}
}

func TestAllPagesOfTagsAreRead(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.push(built("shop", "1.0.0"))
	s.on("/tags/", pagesOf(5, 3))
	if got := must(s.resolve("shop", "")).Root(); got.Version != "1.0.0" {
		t.Error(got)
	}
	s.on("/tags/", pagesOf(10, 1000))
	if _, err := s.resolve("shop", ""); !isOver(err, budget.PackageTags) {
		t.Errorf("too many tags: %v", err)
	}
}

func TestErrorsTellOutagesFromWrongInput(t *testing.T) {
	t.Parallel()
	s, elsewhere := serve(t), serve(t)
	other := built("base", "0.9.0")
	s.push(other, built("base", "1.0.0"), built("shop", "1.0.0", "base ^1"))
	elsewhere.on("/", func(http.ResponseWriter, *http.Request) { t.Error("an address was called that is not allowed") })
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) { http.Error(w, password, code) }
	}
	text := func(content string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, content) }
	}
	redirect := func(to string) http.HandlerFunc {
		return http.RedirectHandler(to+"/blobs/?token="+password, http.StatusTemporaryRedirect).ServeHTTP
	}
	for name, c := range map[string]struct {
		part   string
		answer http.HandlerFunc
		want   error
	}{
		"503":                  {"/base/blobs/", status(503), ErrUnavailable},
		"429":                  {"/base/tags/", status(429), ErrUnavailable},
		"broken connection":    {"/base/manifests/", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, ErrUnavailable},
		"odd token":            {"/token", text(`{"secret": "` + password + `"}`), ErrUnavailable},
		"403":                  {"/base/", status(403), ErrDenied},
		"lost layer":           {"/base/blobs/", status(404), ErrDamaged},
		"other layer":          {"/base/blobs/", text("x"), ErrDamaged},
		"longer layer":         {"/base/blobs/", text(strings.Repeat("x", 1000)), ErrDamaged},
		"huge manifest":        {"/base/manifests/", text(strings.Repeat(" ", maxManifestBytes+1)), errTooLarge},
		"endless empty pages":  {"/base/tags/", pagesOf(2*maxPages, 0), errTooLarge},
		"redirect elsewhere":   {"/blobs/", redirect(elsewhere.URL), errReferral},
		"redirect without TLS": {"/blobs/", redirect("http://" + elsewhere.address()), ErrPlaintext},
		"redirect to itself":   {"/blobs/", redirect(s.URL), errRedirects},
		"moved tag":            {"/base/manifests/1.0.0", text(string(other.Manifest)), nil},
		"token server elsewhere": {"/v2/", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="%s/token"`, elsewhere.URL))
			w.WriteHeader(http.StatusUnauthorized)
		}, nil},
	} {
		s.on(c.part, c.answer)
		_, err := s.resolve("shop", "")
		if err == nil || c.want != nil && !errors.Is(err, c.want) || errors.Is(err, ErrUnavailable) != errors.Is(c.want, ErrUnavailable) || strings.Contains(err.Error(), password) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	s.fault.Store(nil)
	for want, change := range map[error]func(*Options){
		ErrDenied:            func(o *Options) { o.Keychain = Password("provider", password+"!") },
		ErrUntrusted:         func(o *Options) { o.CA = nil },
		dialer.ErrNotAllowed: func(o *Options) { o.Dial = dialer.AllowList{}.For("provider").DialContext },
	} {
		options := s.options()
		change(&options)
		if _, err := clientWith(t, options).Resolve(t.Context(), Request{Source: s.source("shop")}); !errors.Is(err, want) || strings.Contains(err.Error(), password) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	s.Close()
	if _, err := s.resolve("shop", ""); !errors.Is(err, ErrUnavailable) {
		t.Errorf("a registry that is down: %v", err)
	}
}

func TestARegistryWithoutTLSNeedsPermission(t *testing.T) {
	t.Parallel()
	plain := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer plain.Close()
	source, graph := plain.Listener.Addr().String()+"/shop", &Graph{Packages: []*Package{built("shop", "1.0.0")}}
	if err := clientWith(t, Options{}).Push(t.Context(), source, graph, PushOptions{}); !errors.Is(err, ErrPlaintext) {
		t.Errorf("got %v", err)
	}
	client := clientWith(t, Options{PlainHTTP: true})
	succeeds(t, client.Push(t.Context(), source, graph, PushOptions{}))
	_, err := client.Resolve(t.Context(), Request{Source: source})
	succeeds(t, err)
}

func TestARedirectGetsNoCredentials(t *testing.T) {
	t.Parallel()
	s, storage, p := serve(t), serve(t), built("shop", "1.0.0")
	s.push(p)
	s.on("/blobs/", http.RedirectHandler(storage.URL, http.StatusTemporaryRedirect).ServeHTTP)
	storage.on("/", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("the storage got credentials")
		}
		_, _ = w.Write(p.Layer)
	})
	options := s.options()
	options.Dial = must(dialer.Parse([]string{s.address(), storage.address()})).For("provider").DialContext
	_, err := clientWith(t, options).Resolve(t.Context(), Request{Source: s.source("shop")})
	succeeds(t, err)
}

func TestDependenciesAreDownloadedTogether(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.push(built("dep-a", "1.0.0"), built("dep-b", "1.0.0"), built("dep-c", "1.0.0"), built("shop", "1.0.0", "dep-a *", "dep-b *", "dep-c *"))
	var arrived sync.WaitGroup
	arrived.Add(3)
	s.fault.Store(new(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/dep-") && strings.Contains(r.URL.Path, "/blobs/") {
			arrived.Done()
			arrived.Wait()
		}
		return false
	}))
	_, err := s.resolve("shop", "")
	succeeds(t, err)
}

func TestASecretsCredentialsAreOnlyForTheirRegistry(t *testing.T) {
	keychain := must(PullSecret(map[string][]byte{".dockerconfigjson": []byte(`{"auths": {"https://example.org/v1/": {"username": "all", "password": "p"},
		"*.example.org": {"username": "any"}, "eu.example.org": {"username": "eu"}, "https://app*.*.io:5000/v2/team/": {"username": "app"}, "[::1]": {"username": "ip"},
		"example.org/team": {"auth": "dGVhbTpw"}, "docker.io": {"username": "hub", "password": "p"}}, "credsStore": "never-run"}`)}))
	for repository, want := range map[string]string{
		"example.org/a": "all", "example.org/team/a": "team", "example.org/teams/a": "all", "index.docker.io/a/b": "hub", "example.org:1/a": "", "example.org.net/a": "",
		"us.example.org/a": "any", "eu.example.org/a": "eu", "a.us.example.org/a": "", "app1.x.io:5000/team/a": "app", "app1.x.io/team/a": "", "app1.x.io:5000/a": "", "[::1]/a": "ip",
	} {
		if got := must(must(authn.Resolve(t.Context(), keychain, must(parseRepository(repository)))).Authorization()); got.Username != want {
			t.Errorf("%s: got %q, want %q", repository, got.Username, want)
		}
	}
	for _, repository := range []string{"shop", "team/shop", "https://u:" + password + "@example.org/shop", "example.org/shop:1.0.0", "example.org/../shop", "example.org/a_b"} {
		if _, err := NameOf(repository); err == nil || strings.Contains(err.Error(), password) {
			t.Errorf("%s: %v", repository, err)
		}
	}
}
