package podlog

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
	"go.opendefense.cloud/krop/pkg/workload/session"
	"go.opendefense.cloud/krop/test/podscene"
)

var follow = wire.LogOptions{TailLines: 1, Follow: true}

// follow returns the sorted lines, once the stream has ended.
func (s scene) follow(t *testing.T) ([]string, error) {
	stream, err := s.reader.Follow(t.Context(), s.Root.Key, follow)
	if err != nil {
		t.Fatal(err)
	}
	client, err := s.Connect(t.Context(), channel.Protocol, func(w http.ResponseWriter, r *http.Request) {
		if conn, err := channel.Accept(w, r); err == nil {
			session.Serve(r.Context(), stream, conn)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer time.Sleep(time.Minute) // for the goroutines of the bubble
	defer client.Close()
	var text strings.Builder
	err = client.Output(&text, &text)
	return slices.Sorted(strings.Lines(text.String())), err
}

func TestFollowedLinesStayWholeAndPrintable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1, 2)
		s.Kubelet = func(to plane.PodStream, conn *websocket.Conn) {
			podscene.Send(conn, "follow=")
			time.Sleep(time.Minute)
			podscene.Send(conn, to.Query.Get("follow")+"\n\x1b[2J")
		}
		want := []string{"[pod/p0/c0] \\x1b[2J\n", "[pod/p0/c0] follow=true\n", "[pod/p0/c1] \\x1b[2J\n", "[pod/p0/c1] follow=true\n"}
		if got, err := s.follow(t); !slices.Equal(got, want) || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestALongLineIsSplitAndABrokenLogIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1, 1)
		s.Kubelet = func(_ plane.PodStream, conn *websocket.Conn) {
			podscene.Send(conn, strings.Repeat("\x00", maxLineBytes+1)+"\n")
			_ = conn.CloseNow()
		}
		got, err := s.follow(t)
		if len(got) != 3 || got[0] != "\\x00\n" || len(got[1]) != 4*maxLineBytes+1 || !strings.Contains(got[2], "no longer followed") || err == nil {
			t.Errorf("got %.60q, %v", got, err)
		}
	})
}

func TestFollowingEndsWithTheExposure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1, 1)
		s.Kubelet = podscene.Drain
		time.AfterFunc(time.Minute, func() { s.Change(func(i *exposed.Instance) { i.Newest = &engine.Program{} }) })
		if got, err := s.follow(t); err == nil || !strings.Contains(err.Error(), "exposes no logs") || len(got) > 0 {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestFollowedContainersAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1, maxContainers)
		s.Kubelet = podscene.Drain
		var open []session.Stream
		for range maxFollowedPerConsumer / maxContainers {
			stream, err := s.reader.Follow(t.Context(), s.Root.Key, follow)
			if err != nil {
				t.Fatal(err)
			}
			open = append(open, stream)
		}
		if _, err := s.reader.Follow(t.Context(), s.Root.Key, follow); !apierrors.IsTooManyRequests(err) {
			t.Errorf("got %v", err)
		}
		for _, stream := range open {
			stream.Close()
		}
		s.Kubelet = func(plane.PodStream, *websocket.Conn) {}
		if _, err := s.follow(t); err != nil {
			t.Errorf("after the others have ended: %v", err)
		}
	})
}
