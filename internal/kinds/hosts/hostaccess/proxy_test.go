package hostaccess

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// hiddenCluster has a name that only its proxy knows.
type hiddenCluster struct {
	cluster, proxy *httptest.Server
	// refusal is the code with which the proxy answers, unless it is 0.
	refusal atomic.Int32
}

func newHiddenCluster(t *testing.T) *hiddenCluster {
	t.Helper()
	h := &hiddenCluster{cluster: httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "" {
			t.Error("the cluster got the proxy's login")
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Connection", "close") // so that each request needs the proxy
		fmt.Fprint(w, `{"gitVersion": "v1", "apiVersion": "v1", "kind": "Namespace", "metadata": {"uid": "id"}}`)
	}))}
	h.proxy = httptest.NewServer(http.HandlerFunc(h.connect))
	t.Cleanup(h.cluster.Close)
	t.Cleanup(h.proxy.Close)
	return h
}

func (h *hiddenCluster) connect(w http.ResponseWriter, _ *http.Request) {
	if code := h.refusal.Load(); code != 0 {
		http.Error(w, "not for anna:hunter2", int(code))
		return
	}
	far, err := net.Dial("tcp", h.cluster.Listener.Addr().String())
	if err != nil {
		panic(err)
	}
	near, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(err)
	}
	fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(far, near)
		_ = far.Close()
	}()
	_, _ = io.Copy(near, far)
	_ = near.Close()
}

func (h *hiddenCluster) dial(t *testing.T, allowed net.Listener) (*Link, error) {
	t.Helper()
	list, err := dialer.Parse([]string{allowed.Addr().String(), "cluster.invalid"})
	if err != nil {
		t.Fatal(err)
	}
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: h.cluster.Certificate().Raw}))
	return (&Connector{Allowed: list}).Dial(t.Context(), "provider", fmt.Appendf(nil, `
clusters:
- name: c
  cluster: {server: "https://cluster.invalid", tls-server-name: example.com, proxy-url: "http://anna:hunter2@%s", certificate-authority-data: %s}
users: [{name: u, user: {token: t}}]
contexts: [{name: x, context: {cluster: c, user: u}}]`, h.proxy.Listener.Addr(), authority))
}

func TestAProxyThatIsNotAllowedIsRejectedByItsField(t *testing.T) {
	hidden := newHiddenCluster(t)
	_, err := hidden.dial(t, hidden.cluster.Listener)
	want := fmt.Sprintf("cluster.proxy-url: %s: %v", hidden.proxy.Listener.Addr(), dialer.ErrNotAllowed)
	if problem := ProblemOf(err); problem == nil || *problem != *rejected(want) {
		t.Errorf("got %v, want %s", err, want)
	}

	link, err := hidden.dial(t, hidden.proxy.Listener)
	if err != nil {
		t.Fatal(err)
	}
	// The name of a proxy can resolve to another address later.
	if problem := link.explain(&url.Error{Err: dialer.ErrNotAllowed}); !strings.HasPrefix(problem.Message, "cluster.proxy-url: ") {
		t.Errorf("got %v", problem)
	}
}

func TestAFailingProxyIsAnOutageAndProvesNoAbsence(t *testing.T) {
	hidden := newHiddenCluster(t)
	link, err := hidden.dial(t, hidden.proxy.Listener)
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	host, secret := planeOf(t, link), plane.Object{GVR: Secrets, Namespace: "a", Name: "b"}
	expectOutage := func(want string) {
		t.Helper()
		_, err := link.Probe(t.Context(), "id")
		if problem := ProblemOf(err); problem == nil || *problem != (Problem{Reason: v1alpha1.ReasonHostUnreachable, Message: "cluster.proxy-url: " + want}) {
			t.Errorf("the probe gives %#v, want %s", problem, want)
		}
		_, err = host.Get(t.Context(), secret)
		if !plane.IsTransient(err) || plane.IsGone(err) || plane.IsNotServed(err) || strings.Contains(err.Error(), "anna") {
			t.Errorf("%s: a read gives %v", want, err)
		}
	}
	for _, code := range []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusProxyAuthRequired, http.StatusGone, http.StatusBadGateway} {
		hidden.refusal.Store(int32(code))
		expectOutage(fmt.Sprintf("the proxy answers %d %s", code, http.StatusText(code)))

		hidden.refusal.Store(0)
		if contact, err := link.Probe(t.Context(), "id"); err != nil || contact.Identity != "id" {
			t.Fatalf("after %d: got %v, %v", code, contact, err)
		}
		if _, err := host.Get(t.Context(), secret); err != nil {
			t.Fatalf("after %d: %v", code, err)
		}
	}
	hidden.proxy.Close()
	expectOutage("the proxy can't be reached, or does not answer")
}

func planeOf(t *testing.T, link *Link) plane.Plane {
	t.Helper()
	planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: "https://kcp.invalid"}, Consumers: noConsumers{}})
	if err != nil {
		t.Fatal(err)
	}
	connection, err := planes.ConnectHost(link.Config, v1alpha1.HostSpec{Identity: "id"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(connection.Close)
	on := planes.WithHosts(oneHost{connection}).On(v1alpha1.HostKey{Cluster: "provider", Name: "edge"})
	host, err := on.For(t.Context(), v1alpha1.TargetHost, v1alpha1.ExportKey{Cluster: "provider"}, "consumer")
	if err != nil {
		t.Fatal(err)
	}
	return host
}
