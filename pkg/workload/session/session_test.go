package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
	"go.opendefense.cloud/krop/test/podscene"
)

// scene has one exposed Pod.
type scene struct {
	*podscene.Scene
	*testing.T
	opener *Opener
}

func newScene(t *testing.T) scene {
	s := podscene.New(t)
	s.AddPod(s.Root, "server", "db-1", "main", "sidecar")
	s.Kubelet = podscene.Drain
	return scene{s, t, NewOpener(s.Finder(), s, s)}
}

// inBubble lets the sessions of a test end before its bubble does.
func inBubble(t *testing.T, name string, test func(scene)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			test(newScene(t))
			time.Sleep(time.Minute)
		})
	})
}

func (s scene) shell() Request {
	return Request{Key: s.Root.Key, UID: "root", Subresource: wire.ExecSubresource, AccessOptions: wire.AccessOptions{Command: []string{"sh", "-c", "secret"}, Stdin: true}}
}

func (s scene) forward() Request {
	return Request{Key: s.Root.Key, UID: "root", Subresource: wire.PortForwardSubresource, AccessOptions: wire.AccessOptions{Port: podscene.Port}}
}

// open returns the client's side of a session.
func (s scene) open(request Request) *channel.Conn {
	s.Helper()
	stream, err := s.opener.Open(s.Context(), request)
	if err != nil {
		s.Fatal(err)
	}
	client, err := s.Connect(s.Context(), channel.Protocol, func(w http.ResponseWriter, r *http.Request) {
		if conn, err := channel.Accept(w, r); err == nil {
			Serve(r.Context(), stream, conn)
		}
	})
	if err != nil {
		s.Fatal(err)
	}
	return client
}

func output(client *channel.Conn) (string, error) {
	defer client.Close()
	var text strings.Builder
	err := client.Output(&text, &text)
	return text.String(), err
}

func TestACommandGetsOnlyKnownInputAndReturnsItsExitCode(t *testing.T) {
	inBubble(t, "exec", func(s scene) {
		s.Kubelet = func(to plane.PodStream, conn *websocket.Conn) {
			podscene.Send(conn, "\x01")
			podscene.Send(conn, "\x02"+to.Query.Encode())
			for message := []byte{}; string(message) != "\xff\x00"; {
				_, message, _ = conn.Read(context.Background())
				podscene.Send(conn, fmt.Sprintf("\x01 %q", message))
			}
			podscene.Send(conn, "\x03"+`{"status": "Failure", "message": "on node-7", "details": {"causes": [{"reason": "ExitCode", "message": "3"}]}}`)
		}
		request := s.shell()
		request.User = "alice"
		client := s.open(request)
		_ = errors.Join(client.Send(channel.Resize, []byte("no terminal")), client.Send(channel.Status, []byte("x")), client.Send(channel.End, []byte{3}),
			client.Send(channel.Stdin, []byte("in")), client.Send(channel.End, []byte{0}))
		got, err := output(client)
		const want = `command=sh&command=-c&command=secret&container=main&stderr=true&stdin=true&stdout=true&tty=false "\x00in" "\xff\x00"`
		if got != want || channel.ExitCode(err) != 3 || strings.Contains(err.Error(), "node-7") {
			s.Errorf("got %s, %v", got, err)
		}
		if len(s.Events) != 1 || s.Events[0].Message != `alice has run a command in container main of Pod db-1, of resource "server"` {
			s.Errorf("got the events %+v", s.Events)
		}
	})
}

func TestAConnectionReachesOnlyItsPort(t *testing.T) {
	inBubble(t, "portforward", func(s scene) {
		s.Kubelet = func(to plane.PodStream, conn *websocket.Conn) {
			podscene.Send(conn, "\x00\x38\x15")
			podscene.Send(conn, "\x01\x38\x15")
			_, message, _ := conn.Read(context.Background())
			podscene.Send(conn, fmt.Sprintf("\x00%s %q", to.Query.Encode(), message))
		}
		client := s.open(s.forward())
		_ = errors.Join(client.Send(2, []byte("for a second port")), client.Send(channel.Stdin, []byte("in")))
		if got, err := output(client); got != `ports=5432 "\x00in"` || err != nil || len(s.Events) != 1 {
			s.Errorf("got %s, %v, and the events %+v", got, err, s.Events)
		}
		other := s.forward()
		other.Port++
		if _, err := s.opener.Open(s.Context(), other); !apierrors.IsBadRequest(err) || !strings.Contains(err.Error(), "choose one of [5432]") {
			s.Errorf("another port: got %v", err)
		}
	})
}

func TestNoTextOfTheHostReachesTheClient(t *testing.T) {
	for name, c := range map[string]struct {
		request       func(scene) Request
		message, want string
	}{
		"a command that cannot start": {scene.shell, "\x03" + `{"status": "Failure", "message": "node-7"}`, "could not run"},
		"a command without a status":  {scene.shell, "\x01", "connection to the host was lost"},
		"a closed port":               {scene.forward, "\x01\x38\x15node-7", "a program listens there"},
	} {
		inBubble(t, name, func(s scene) {
			s.Kubelet = func(_ plane.PodStream, conn *websocket.Conn) { podscene.Send(conn, c.message) }
			got, err := output(s.open(c.request(s)))
			if got != "" || err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "node-7") {
				s.Errorf("got %q, %v", got, err)
			}
		})
	}
}

func TestABrokenConnectionIsNoEndOfData(t *testing.T) {
	inBubble(t, "portforward", func(s scene) {
		s.Kubelet = func(_ plane.PodStream, conn *websocket.Conn) { _ = conn.CloseNow() }
		if _, err := output(s.open(s.forward())); err == nil {
			s.Error("the client was told of a success")
		}
	})
}

func TestAMissingRightOnTheHostIsNamed(t *testing.T) {
	s := newScene(t)
	for _, request := range []Request{s.shell(), s.forward()} {
		s.DialError = apierrors.NewForbidden(corev1.Resource("pods"), "db-1", fmt.Errorf(`User "private" cannot get resource "pods/%s" in API group ""`, request.Subresource))
		_, err := s.opener.Open(t.Context(), request)
		if err == nil || !strings.Contains(err.Error(), "get and create on pods/"+request.Subresource) || strings.Contains(err.Error(), "private") || len(s.Events) > 0 {
			t.Errorf("got %v, and the events %+v", err, s.Events)
		}
	}
	s.DialError, s.GetError = nil, apierrors.NewForbidden(corev1.Resource("pods"), "db-1", errors.New(`User "private" cannot get resource "pods" in API group ""`))
	if _, err := s.opener.Open(t.Context(), s.shell()); err == nil || !strings.Contains(err.Error(), "may not get pods on the host") {
		t.Errorf("got %v", err)
	}
}

func TestASessionEndsWithItsInstanceOrItsExposure(t *testing.T) {
	for name, change := range map[string]func(*exposed.Instance){
		"being deleted":         func(i *exposed.Instance) { i.Object.SetDeletionTimestamp(new(metav1.Now())) },
		"another UID":           func(i *exposed.Instance) { i.Object.SetUID("other") },
		"no longer exposed":     func(i *exposed.Instance) { i.Newest = &engine.Program{} },
		"the child is replaced": func(i *exposed.Instance) { i.Inventory.Resources[0].UID = "other" },
	} {
		inBubble(t, name, func(s scene) {
			clients := []*channel.Conn{s.open(s.shell()), s.open(s.forward())}
			time.Sleep(time.Minute + time.Second)
			s.Change(change)
			changed := time.Now()
			for _, client := range clients {
				err := client.Output(io.Discard, io.Discard)
				if err == nil || !strings.Contains(err.Error(), "krop has ended the session") || time.Since(changed) == 0 || time.Since(changed) > checkPeriod {
					s.Errorf("got %v after %s", err, time.Since(changed))
				}
				client.Close()
			}
		})
	}
}

func TestSessionsEndWhenIdleOrOld(t *testing.T) {
	for want, c := range map[string]struct{ pause, lasts time.Duration }{
		"idle for 30 minutes": {idleTimeout + time.Minute, idleTimeout},
		"lasted for 8 hours":  {idleTimeout - time.Minute, maxAge},
	} {
		inBubble(t, want, func(s scene) {
			began, client := time.Now(), s.open(s.shell())
			go func() {
				for time.Sleep(c.pause); client.Send(channel.Stdin, []byte("x")) == nil; {
					time.Sleep(c.pause)
				}
			}()
			if _, err := output(client); err == nil || !strings.Contains(err.Error(), want) || time.Since(began) != c.lasts {
				s.Errorf("got %v after %s", err, time.Since(began))
			}
			time.Sleep(c.pause)
		})
	}
}

func TestSessionsAreCountedUntilTheirClientsLeave(t *testing.T) {
	inBubble(t, "limit", func(s scene) {
		var clients []*channel.Conn
		for range maxSessionsPerConsumer {
			clients = append(clients, s.open(s.forward()))
		}
		if _, err := s.opener.Open(s.Context(), s.shell()); !apierrors.IsTooManyRequests(err) {
			s.Errorf("one more: got %v", err)
		}
		neighbour := s.shell()
		neighbour.Key.Cluster = "neighbour"
		if _, err := s.opener.Find(s.Context(), neighbour); err != nil {
			s.Errorf("another workspace: got %v", err)
		}
		for _, client := range clients {
			client.Abort()
		}
		synctest.Wait()
		s.DialError = errors.New("down")
		for range maxSessionsPerConsumer + 1 { // a failure frees its slot too
			if _, err := s.opener.Open(s.Context(), s.shell()); !apierrors.IsServiceUnavailable(err) {
				s.Fatalf("got %v", err)
			}
		}
	})
}

func TestAPodThatWasReplacedDuringTheHandshakeIsNotUsed(t *testing.T) {
	inBubble(t, "replaced", func(s scene) {
		opener := NewOpener(s.Finder(), replacing{s.Scene}, s.Scene)
		if _, err := opener.Open(s.Context(), s.shell()); !errors.Is(err, exposed.ErrReplaced) {
			s.Errorf("got %v", err)
		}
	})
}

type replacing struct{ *podscene.Scene }

func (r replacing) Dial(ctx context.Context, host v1alpha1.HostKey, to plane.PodStream) (*channel.Conn, error) {
	r.Pods[to.Pod.Name].UID = "of another tenant"
	return r.Scene.Dial(ctx, host, to)
}

func TestTheChoiceOfPodAndContainer(t *testing.T) {
	unready := func(s scene, _ *Request) { s.Pods["db-1"].Status.Conditions = nil }
	for name, c := range map[string]struct {
		change         func(scene, *Request)
		shell, forward string
	}{
		"the first by name": {func(scene, *Request) {}, "db-1/main", "db-1/"},
		"a ready one":       {unready, "db-2/main", "db-2/"},
		"none that is ending": {func(s scene, _ *Request) {
			s.Pods["db-1"].DeletionTimestamp = new(metav1.Now())
		}, "db-2/main", "db-2/"},
		"by name":     {func(s scene, r *Request) { unready(s, r); r.Pod = "db-1" }, "db-1/main", `there is no ready Pod "db-1": choose one of db-2`},
		"another Pod": {func(_ scene, r *Request) { r.Pod = "foreign" }, "choose one of db-1, db-2", "choose one of db-1, db-2"},
		"the default container": {func(s scene, _ *Request) {
			s.Pods["db-1"].Annotations = map[string]string{defaultContainer: "sidecar"}
		}, "db-1/sidecar", "db-1/"},
		"an ephemeral container": {func(s scene, r *Request) {
			status := &s.Pods["db-1"].Status
			status.EphemeralContainerStatuses = slices.Clone(status.ContainerStatuses[:1])
			status.EphemeralContainerStatuses[0].Name = "debug"
			r.Container = "debug"
		}, "choose one of main, sidecar", "db-1/"},
		"two resources": {func(s scene, _ *Request) { s.AddPod(s.Root, "web", "web-1", "main") }, "choose one of server, web", "choose one of server, web"},
	} {
		for _, isShell := range []bool{true, false} {
			s := newScene(t)
			s.AddPod(s.Root, "server", "db-2", "main")
			request, want := s.forward(), c.forward
			if isShell {
				request, want = s.shell(), c.shell
			}
			c.change(s, &request)
			chosen, err := s.opener.prepare(t.Context(), request)
			got := fmt.Sprint(err)
			if err == nil {
				got = chosen.pod.Name + "/" + chosen.container
			}
			if !strings.HasSuffix(strings.TrimSuffix(got, ", with --resource"), want) {
				t.Errorf("%s, %s: got %q, want %q", name, request.Subresource, got, want)
			}
		}
	}
}
