package apiserver_test

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/session"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// silentSessions count how many were opened, and stay open until they are closed.
type silentSessions struct{ opened atomic.Int64 }

func (*silentSessions) Find(context.Context, session.Request) (string, error) { return "pod", nil }

func (s *silentSessions) Open(context.Context, session.Request) (session.Stream, error) {
	s.opened.Add(1)
	return make(silentStream), nil
}

type silentStream chan struct{}

func (s silentStream) Relay(*channel.Conn) error { <-s; return nil }
func (silentStream) Input(channel.ID, []byte)    {}
func (silentStream) Check(context.Context) error { return nil }
func (s silentStream) Close()                    { close(s) }

// startWithSessions returns two replicas with the widgets first and second.
func startWithSessions(t *testing.T) (issuer, other *bed, sessions *silentSessions) {
	t.Helper()
	t.Parallel()
	all, sessions := newReplicas(t), &silentSessions{}
	issuer, other = all.start(t, ""), all.start(t, "")
	issuer.storeWidget(t, "second")
	served := servedAs(export, issuer.store)
	for _, subresource := range []string{wire.ExecSubresource, wire.PortForwardSubresource} {
		served.Storage["widgets/"+subresource] = instance.ExposedREST{Exposed: &instance.Exposed{Sessions: sessions}, Main: mainStorage{issuer.store.Main}}
	}
	issuer.catalog.Set(served)
	return issuer, other, sessions
}

func widgetPath(rest string) string {
	return base + consumer.String() + apis + "/namespaces/default/widgets/" + rest
}

func (b *bed) sessionTicket(t *testing.T, path string, headers ...string) string {
	t.Helper()
	got := b.send(t, b.client(t, pki.Client, shard), http.MethodPost, widgetPath(path), headers...)
	var ticket wire.Ticket
	if err := json.Unmarshal([]byte(got.body), &ticket); err != nil || got.code != http.StatusCreated {
		t.Fatalf("got %+v, %v", got, err)
	}
	return ticket.Ticket
}

func (b *bed) openSession(t *testing.T, path, ticket, user string) (*channel.Conn, error) {
	t.Helper()
	who := b.client(t, pki.Client, shard)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
		return b.dial(who)
	}}}
	address, err := url.Parse("https://" + b.address + widgetPath(path))
	if err != nil {
		t.Fatal(err)
	}
	header := http.Header{wire.TicketHeader: {ticket}}
	if user != "" {
		header.Set("X-Remote-User", user)
	}
	conn, err := channel.Dial(t.Context(), client, address, channel.Protocol, header)
	if err == nil {
		t.Cleanup(conn.Abort)
	}
	return conn, err
}

func TestATicketOpensOneSessionOfItsKindAtAnyReplica(t *testing.T) {
	issuer, other, sessions := startWithSessions(t)
	const forward, shell = "first/portforward?port=5432", "first/exec?command=ls"
	for name, c := range map[string]struct{ ticket, path string }{
		"no ticket":           {"", shell},
		"another port":        {issuer.sessionTicket(t, forward), "first/portforward?port=22"},
		"another subresource": {issuer.sessionTicket(t, forward), shell},
		"another command":     {issuer.sessionTicket(t, shell), "first/exec?command=sh"},
		"another resource":    {issuer.sessionTicket(t, shell), shell + "&resource=other"},
		"another instance":    {issuer.sessionTicket(t, shell), "second/exec?command=ls"},
	} {
		if _, err := other.openSession(t, c.path, c.ticket, ""); !apierrors.IsForbidden(err) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	ticket, ofEarlier := issuer.sessionTicket(t, forward), issuer.sessionTicket(t, forward)
	if _, err := other.openSession(t, forward, ticket, ""); err != nil {
		t.Fatal(err)
	}
	if _, err := issuer.openSession(t, forward, ticket, ""); !apierrors.IsForbidden(err) {
		t.Errorf("a second time: got %v", err)
	}
	ctx := request.WithNamespace(etcd.WithCluster(t.Context(), consumer), "default")
	if _, _, err := issuer.store.Main.Delete(ctx, "first", rest.ValidateAllObjectFunc, &metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	issuer.storeWidget(t, "first")
	if _, err := other.openSession(t, forward, ofEarlier, ""); !apierrors.IsForbidden(err) {
		t.Errorf("a new instance of the same name: got %v", err)
	}
	if opened := sessions.opened.Load(); opened != 1 {
		t.Errorf("%d sessions were opened", opened)
	}
}

func TestATicketIsOnlyForItsUserIfKcpNamesUsers(t *testing.T) {
	b, _, _ := startWithSessions(t)
	b.state.isAfterV032.Store(true)
	const shell = "first/exec?command=ls"
	ticket := b.sessionTicket(t, shell, "X-Remote-User: editor")
	if _, err := b.openSession(t, shell, ticket, "viewer"); !apierrors.IsForbidden(err) {
		t.Errorf("another user: got %v", err)
	}
	if _, err := b.openSession(t, shell, ticket, "editor"); err != nil {
		t.Error(err)
	}
}

func TestOnlyAPostGetsATicket(t *testing.T) {
	b, _, _ := startWithSessions(t)
	path := widgetPath("first/exec?command=ls")
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		if got := b.send(t, b.client(t, pki.Client, shard), method, path); got.code < http.StatusBadRequest {
			t.Errorf("%s: got %+v", method, got)
		}
	}
	// kcp authorizes this path as watch, whatever the method.
	asWatch := strings.Replace(path, "/namespaces/", "/watch/namespaces/", 1)
	if got := b.send(t, b.client(t, pki.Client, shard), http.MethodPost, asWatch); got.code < http.StatusBadRequest {
		t.Errorf("as a watch: got %+v", got)
	}
}

func TestOpenSessionsHoldNoSlotAndEndWithTheBinding(t *testing.T) {
	b, _, _ := startWithSessions(t)
	const shell = "first/exec?command=sh"
	var open []*channel.Conn
	for range budget.ReadsPerConsumer.Default + 1 {
		conn, err := b.openSession(t, shell, b.sessionTicket(t, shell), "")
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, conn)
	}
	b.bindings.set(func(all *bindings) { all.bound[consumer] = false })
	for _, conn := range open {
		if err := conn.Output(io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), "no binding") {
			t.Fatalf("got %v", err)
		}
	}
}
