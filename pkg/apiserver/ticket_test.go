package apiserver_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

const (
	clientGo  = "/v1.36.0 (linux/amd64) kubernetes/abcdef0"
	asKubectl = "User-Agent: kubectl" + clientGo
	// viaFrontProxy has the addresses that a front-proxy and a shard add.
	viaFrontProxy = "X-Forwarded-For: 127.0.0.1, 127.0.0.1"
)

var widgetWatch = base + consumer.String() + apis + "/namespaces/default/widgets?labelSelector=a%21%3Db&resourceVersion=0&watch=true"

// replicas share their widgets and an etcd.
type replicas struct {
	shared  *bed
	storage *etcd.Backend
	// change alters the replicas that are started from now on.
	change func(*apiserver.Config)
}

func newReplicas(t *testing.T) *replicas {
	t.Helper()
	return &replicas{shared: prepare(t), change: func(*apiserver.Config) {}}
}

// start starts another replica, with this value of --watch-redirect.
func (r *replicas) start(t *testing.T, redirect string, change ...func(*apiserver.Options)) *bed {
	t.Helper()
	options := r.shared.options(t)
	options.WatchRedirect = redirect
	for _, alter := range change {
		alter(options)
	}
	config := configure(t, options)
	r.change(config)
	if r.storage == nil {
		r.storage = backend(t)
		r.shared.serveWidgets(t)
		r.shared.storeWidget(t, "first")
	}
	b, client, prefix := *r.shared, r.storage.Client().Client, r.storage.Prefix()
	b.tickets = tickets.New(client, prefix, clock.RealClock{})
	b.run(t, config)
	b.waitUntil(t, "/readyz")
	return &b
}

func (b *bed) storeWidget(t *testing.T, name string) {
	t.Helper()
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(b.store.Kind.GVK())
	object.SetName(name)
	ctx := request.WithNamespace(etcd.WithCluster(t.Context(), consumer), "default")
	if _, err := b.store.Main.Create(ctx, object, nil, &metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

// stream is an answer whose body is still open.
type stream struct {
	code   int
	header http.Header
	events *json.Decoder
}

// openStream follows no redirect. who may be nil.
func (b *bed) openStream(t *testing.T, who *pki.Pair, path string, headers ...string) stream {
	t.Helper()
	config := &rest.Config{TLSClientConfig: rest.TLSClientConfig{CAFile: b.pki.CAFile(pki.Serving), ServerName: "localhost"}}
	if who != nil {
		config.CertFile, config.KeyFile = who.CertFile, who.KeyFile
	}
	secure, err := rest.TLSConfigFor(config)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	asked, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+b.address+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		asked.Header.Set(name, value)
	}
	response, err := (&http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}).RoundTrip(asked)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = response.Body.Close() })
	return stream{response.StatusCode, response.Header, json.NewDecoder(response.Body)}
}

func (s stream) wantWidget(t *testing.T, name string) {
	t.Helper()
	var event struct{ Object metav1.PartialObjectMetadata }
	if err := s.events.Decode(&event); err != nil || s.code != http.StatusOK || event.Object.Name != name {
		t.Fatalf("got %d, widget %q, %v; want %q", s.code, event.Object.Name, err, name)
	}
}

// wantCleanEnd fails for a broken connection and for an error event: informers resume only without them.
func (s stream) wantCleanEnd(t *testing.T) {
	t.Helper()
	for s.events.More() {
		var event metav1.WatchEvent
		if err := s.events.Decode(&event); err != nil || event.Type == "ERROR" {
			t.Fatalf("got %s, %v", event.Object.Raw, err)
		}
	}
	if _, err := s.events.Token(); !errors.Is(err, io.EOF) || s.code != http.StatusOK {
		t.Fatalf("the watch got %d, and ended with %v", s.code, err)
	}
}

// redirected returns where kubectl's watch is sent.
func (b *bed) redirected(t *testing.T, path string, headers ...string) string {
	t.Helper()
	got := b.get(t, b.client(t, pki.Client, shard), path, append(headers, asKubectl, viaFrontProxy)...)
	if got.code != http.StatusTemporaryRedirect || got.body != "" {
		t.Fatalf("got %d %s, want a redirect without a body", got.code, got.body)
	}
	return got.header.Get("Location")
}

func wantTicketRejected(t *testing.T, got answer) {
	t.Helper()
	var status metav1.Status
	err := json.Unmarshal([]byte(got.body), &status)
	if err != nil || status.Kind != "Status" || got.code != http.StatusTooManyRequests || got.header.Get("Retry-After") == "" {
		t.Errorf("got %d %s, want only a 429 with Retry-After", got.code, got.body)
	}
}

func TestTicketIsGoodForOneWatchOnAnyReplica(t *testing.T) {
	t.Parallel()
	all := newReplicas(t)
	issuer, other := all.start(t, "same-origin"), all.start(t, "")
	location := issuer.redirected(t, widgetWatch)
	for name, change := range map[string][2]string{
		"workspace":      {consumer.String(), otherConsumer.String()},
		"all workspaces": {consumer.String(), "*"},
		"export":         {"provider1", "provider2"},
		"namespace":      {"/namespaces/default", ""},
		"selector":       {"labelSelector=a%21%3Db&", ""},
		"list":           {"watch=true", "watch=false"},
		"parameter":      {"?", "?watch=false&"},
		"ticket":         {"ticket=", "ticket=A"},
	} {
		t.Run(name, func(t *testing.T) {
			changed := strings.Replace(location, change[0], change[1], 1)
			wantTicketRejected(t, other.get(t, nil, changed))
			// A shard passes on its users' requests for /services/ like this, without authorizing them.
			wantTicketRejected(t, other.get(t, other.client(t, pki.Client, shard), changed, "Impersonate-User: bob"))
		})
	}
	wantTicketRejected(t, other.send(t, nil, http.MethodDelete, location))
	wantTicketRejected(t, other.get(t, nil, location, "Upgrade: websocket"))
	_, query, _ := strings.Cut(location, "?")
	for _, path := range []string{"/metrics?", "/services/apiexport/a/b?"} {
		if got := other.get(t, nil, path+query); got.code != http.StatusUnauthorized {
			t.Errorf("%s with a ticket: %d", path, got.code)
		}
	}

	watch := other.openStream(t, nil, strings.Replace(location, "%21", "!", 1), asKubectl, viaFrontProxy)
	watch.wantWidget(t, "first")
	other.storeWidget(t, "second")
	watch.wantWidget(t, "second")
	if watch.header.Get(kcp.HeaderServedBy) != "" {
		t.Error("the caller was taken for a shard")
	}
	wantTicketRejected(t, other.get(t, nil, location))
	wantTicketRejected(t, issuer.get(t, nil, location))

	location = issuer.redirected(t, widgetWatch)
	other.bindings.set(func(b *bindings) { b.bound[consumer] = false })
	if got := other.get(t, nil, location); got.code != http.StatusForbidden {
		t.Errorf("without a binding: %d", got.code)
	}
}

func TestTicketHoldersMayBringTheirCredentials(t *testing.T) {
	t.Parallel()
	b := newReplicas(t).start(t, "same-origin")
	const forAlice = "X-Remote-User: alice"
	bob, proxy := b.client(t, pki.Client, "bob"), b.client(t, pki.RequestHeader, frontProxy)
	for name, holder := range map[string]struct {
		pair    *pki.Pair
		headers []string
	}{
		"certificate":          {b.client(t, pki.Client, "alice"), nil},
		"unknown certificate":  {b.client(t, pki.Serving, "alice"), nil},
		"token":                {nil, []string{"Authorization: Bearer for-kcp"}},
		"named by a proxy":     {proxy, []string{forAlice}},
		"token behind a proxy": {proxy, []string{"Authorization: Bearer for-kcp"}},
		"impersonation":        {bob, []string{"Impersonate-User: alice", "Impersonate-Group: team"}},
	} {
		t.Run(name, func(t *testing.T) {
			location := b.redirected(t, widgetWatch, forAlice)
			wantTicketRejected(t, b.get(t, bob, location))
			wantTicketRejected(t, b.get(t, proxy, location, "X-Remote-User: bob"))
			b.openStream(t, holder.pair, location, holder.headers...).wantWidget(t, "first")
		})
	}
}

func TestOnlyWatchesOfKnownClientsAreRedirected(t *testing.T) {
	t.Parallel()
	all := newReplicas(t)
	b := all.start(t, "same-origin")
	fromShard := b.client(t, pki.Client, shard)
	for _, agent := range []string{rest.DefaultKubernetesUserAgent(), "kubectl.exe" + clientGo, "manager" + clientGo + "/widgets", "krop-agent/same-origin", "node-fetch"} {
		if got := b.openStream(t, fromShard, widgetWatch, "User-Agent: "+agent, viaFrontProxy); got.code != http.StatusTemporaryRedirect {
			t.Errorf("%s: %d", agent, got.code)
		}
	}
	for _, header := range []string{
		"User-Agent: ", "User-Agent: curl/8.5.0", "User-Agent: Go-http-client/2.0", "User-Agent: krop", "User-Agent: krop-agent", "User-Agent: kcp-informers",
		"User-Agent: kcp" + clientGo, "User-Agent: virtual-workspaces" + clientGo,
		"User-Agent: renamed" + clientGo + "/apiexport-virtual-workspace", "User-Agent: renamed" + clientGo + "/kcp-virtual-resources-apiserver",
		"Upgrade: websocket", "X-Forwarded-For: 127.0.0.1",
	} {
		t.Run(header, func(t *testing.T) {
			b.openStream(t, fromShard, widgetWatch, asKubectl, viaFrontProxy, header).wantWidget(t, "first")
		})
	}
	b.openStream(t, fromShard, strings.Replace(widgetWatch, consumer.String(), "*", 1), asKubectl, viaFrontProxy).wantWidget(t, "first")
	if got := b.get(t, fromShard, strings.TrimSuffix(widgetWatch, "&watch=true"), asKubectl, viaFrontProxy); got.code != http.StatusOK {
		t.Errorf("a list: %d", got.code)
	}
	if got := b.get(t, b.client(t, pki.Client, "alice"), widgetWatch, asKubectl, viaFrontProxy); got.code != http.StatusForbidden {
		t.Errorf("a user without rights: %d", got.code)
	}
	all.start(t, "").openStream(t, fromShard, widgetWatch, asKubectl, viaFrontProxy).wantWidget(t, "first")

	fromRouter := b.client(t, pki.RequestHeader, router)
	for header, want := range map[string]int{viaFrontProxy: http.StatusOK, viaFrontProxy + ", 127.0.0.1": http.StatusTemporaryRedirect} {
		if got := b.openStream(t, fromRouter, widgetWatch, "X-Remote-User: "+shard, asKubectl, header); got.code != want {
			t.Errorf("through a router, with %s: %d", header, got.code)
		}
	}

	absolute := all.start(t, "https://"+b.address+"/")
	absolute.openStream(t, fromShard, widgetWatch, "User-Agent: krop-agent/same-origin").wantWidget(t, "first")
	location := absolute.openStream(t, fromShard, widgetWatch, asKubectl).header.Get("Location")
	if !strings.HasPrefix(location, "https://"+b.address+widgetWatch+"&ticket=") {
		t.Errorf("redirected to %s", location)
	}
}

func TestClientsOfKubectlProxyAreForwarded(t *testing.T) {
	t.Parallel()
	all := newReplicas(t)
	for redirect, later := range map[string]string{"same-origin": ", 192.0.2.2, 192.0.2.3", "https://localhost": ", 192.0.2.2"} {
		b := all.start(t, redirect)
		for client, want := range map[string]int{"127.0.0.1": http.StatusOK, "::1": http.StatusOK, "192.0.2.1": http.StatusTemporaryRedirect} {
			if got := b.openStream(t, b.client(t, pki.Client, shard), widgetWatch, asKubectl, "X-Forwarded-For: "+client+later); got.code != want {
				t.Errorf("%s, with a proxy's client at %s: %d, want %d", redirect, client, got.code, want)
			}
		}
	}
}

func TestWatchRedirectNeedsAnOrigin(t *testing.T) {
	t.Parallel()
	options := prepare(t).options(t)
	t.Cleanup(func() { _ = options.SecureServing.Listener.Close() })
	for _, options.WatchRedirect = range []string{"true", "http://localhost", "https://localhost/krop", "https://localhost?", "https://a@localhost", "https://:1", "https://localhost:99999"} {
		if problems := options.Validate(); len(problems) != 1 || !strings.Contains(problems[0].Error(), "--watch-redirect") {
			t.Errorf("%s: %v", options.WatchRedirect, problems)
		}
	}
}

func TestRedirectedWatchCountsForAShardOnlyIfItPassesOne(t *testing.T) {
	t.Parallel()
	b := newReplicas(t).start(t, "same-origin", func(o *apiserver.Options) { o.Limits = budget.Limits{budget.WatchesPerShard: 1} })
	fromShard := b.client(t, pki.Client, shard)
	b.openStream(t, fromShard, b.redirected(t, widgetWatch), asKubectl, viaFrontProxy).wantWidget(t, "first")
	if got := b.openStream(t, fromShard, b.redirected(t, widgetWatch), asKubectl, viaFrontProxy); got.code != http.StatusTooManyRequests {
		t.Errorf("a second watch through the shard: %d", got.code)
	}
	for range 3 {
		b.openStream(t, nil, b.redirected(t, widgetWatch)).wantWidget(t, "first")
	}
}

func TestWithoutEtcdNoTicketIsIssuedOrAccepted(t *testing.T) {
	t.Parallel()
	all := newReplicas(t)
	b := all.start(t, "same-origin")
	location := b.redirected(t, widgetWatch)

	remote, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: etcd.ClientConfig{Endpoints: sharedEtcd.Client().Endpoints}, Prefix: all.storage.Prefix()})
	if err != nil {
		t.Fatal(err)
	}
	remote.Close()
	all.storage = remote
	cutOff := all.start(t, "same-origin")
	if got := cutOff.get(t, nil, location); got.code != http.StatusServiceUnavailable {
		t.Errorf("a ticket: %d %s", got.code, got.body)
	}
	cutOff.openStream(t, b.client(t, pki.Client, shard), widgetWatch, asKubectl, viaFrontProxy).wantWidget(t, "first")
}

func TestRedirectedWatchEndsInTimeAndAtShutdown(t *testing.T) {
	t.Parallel()
	all := newReplicas(t)
	lasting := all.start(t, "same-origin")
	forADay := fmt.Sprint(widgetWatch, "&timeoutSeconds=", 24*60*60)
	all.change = func(c *apiserver.Config) { c.SetWatchLifetime(2 * time.Second) }
	all.start(t, "").openStream(t, nil, lasting.redirected(t, forADay)).wantCleanEnd(t)

	watch := lasting.openStream(t, nil, lasting.redirected(t, forADay))
	lasting.stop()
	watch.wantCleanEnd(t)
}
