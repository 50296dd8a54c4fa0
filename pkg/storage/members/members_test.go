package members_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/storage/backup"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/members"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

func TestASickMemberGetsNoCalls(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]struct{ begin, end func(all []member) }{
		"a follower is cut off": {func(all []member) { all[1].cutOff() }, func(all []member) { all[1].Server.ResumeSending() }},
		"the leader is cut off": {func(all []member) { all[0].cutOff() }, func(all []member) { all[0].Server.ResumeSending() }},
		"one is frozen":         {func(all []member) { all[1].front.Pause() }, func(all []member) { all[1].front.Resume() }},
		"one refuses":           {func(all []member) { all[1].front.Disconnect() }, func(all []member) { all[1].front.Reconnect() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := startThree(t)
			backend := connect(t, all[0].front, all[1].front, all[2].front)
			client := backend.Client()
			var watches []clientv3.WatchChan
			for i := range all { // each has a stream of its own, and so a member
				watches = append(watches, client.Watch(onStream(t.Context(), i), "/last", clientv3.WithRev(1)))
			}
			fault.begin(all)
			for range all { // before the probes have noticed it
				_, err := client.KV.Get(t.Context(), "/last")
				must(t, err)
			}
			awaitWorking(t, backend, 2)
			for i := range 9 {
				_, err := client.KV.Put(t.Context(), fmt.Sprint("/", i), "")
				must(t, err)
			}
			_, err := client.KV.Put(t.Context(), "/last", "after the fault")
			must(t, err)
			for _, watch := range watches {
				if answer := <-watch; len(answer.Events) != 1 {
					t.Errorf("a watch has got %v and %v, want the write", answer.Events, answer.Err())
				}
			}
			fault.end(all)
			awaitWorking(t, backend, 3)
		})
	}
}

func TestABackupIsCurrentBeforeTheProbesNoticeAFault(t *testing.T) {
	t.Parallel()
	all := startThree(t)
	backend := connect(t, all[0].front, all[1].front, all[2].front)
	all[1].cutOff()
	eventually.Succeeds(t, func() error {
		_, err := etcdtest.Client(t, all[2].Etcd).Put(t.Context(), "/key", "written after the cut")
		return err
	})
	for range all {
		var saved bytes.Buffer
		must(t, backup.Write(t.Context(), backend.Client(), &saved))
		if !bytes.Contains(saved.Bytes(), []byte("written after the cut")) {
			t.Error("a backup lacks an acknowledged write")
		}
	}
}

func TestASingleAddressGetsANewConnection(t *testing.T) {
	t.Parallel()
	all := startThree(t)
	balancer := all[1].front
	backend := connect(t, balancer)
	balancer.Prefer(all[2].address())
	all[1].cutOff()
	_, err := backend.Client().KV.Get(t.Context(), "/key")
	must(t, err)
	_, err = backend.Client().KV.Put(t.Context(), "/key", "")
	must(t, err)
}

func TestAnOutage(t *testing.T) {
	t.Parallel()
	one := startOne(t)
	backend := connect(t, one.front)
	client, reachable := backend.Client(), backend.Members().WhileReachable()
	watch := client.Watch(t.Context(), "/waited", clientv3.WithRev(1))
	one.front.Pause()

	_, err := client.KV.Put(t.Context(), "/sent", "")
	if _, isRepeated := apierrors.SuggestsClientDelay(err); !errors.Is(err, members.ErrUnconfirmed) || !apierrors.IsServiceUnavailable(err) || isRepeated {
		t.Errorf("a write that was sent has got %v, want a 503 that nobody repeats", err)
	}
	if reachable.Err() == nil {
		t.Error("the write has given up before the outage began")
	}
	if _, err := client.KV.Put(ofRequest(t), "/refused", ""); !errors.Is(err, members.ErrUnreachable) {
		t.Errorf("a request has got %v", err)
	}
	if err := backup.Write(t.Context(), client, io.Discard); !errors.Is(err, members.ErrUnreachable) {
		t.Errorf("a backup has got %v", err)
	}
	waited := make(chan error, 1)
	go func() {
		_, err := client.KV.Put(t.Context(), "/waited", "")
		waited <- err
	}()

	one.front.Resume()
	must(t, <-waited)
	if answer := <-watch; len(answer.Events) != 1 {
		t.Errorf("the watch has got %v and %v, want the write that has waited", answer.Events, answer.Err())
	}
	for key, most := range map[string]int64{"/sent": 1, "/refused": 0, "/waited": 1} {
		found, err := client.KV.Get(t.Context(), key)
		must(t, err)
		if len(found.Kvs) > 0 && found.Kvs[0].Version > most {
			t.Errorf("%s was written %d times", key, found.Kvs[0].Version)
		}
	}
	if err := lossOf(t, backend, time.Millisecond); err != nil {
		t.Errorf("the errors count as %v", err)
	}
}

func TestAnEtcdThatHasGoneBackEndsAllCalls(t *testing.T) {
	t.Parallel()
	const idKey = etcd.DefaultPrefix + "/installation"
	for want, other := range map[string]struct {
		id     string
		writes int
	}{
		"the id of the storage is gone": {"", 9},
		"another storage":               {"other", 9},
		"it is at revision 2":           {"ours", 0},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			fill := func(m member, id string, writes int) {
				client := etcdtest.Client(t, m.Etcd)
				for range writes {
					_, err := client.Put(t.Context(), "/key", "")
					must(t, err)
				}
				if id != "" {
					_, err := client.Put(t.Context(), idKey, id)
					must(t, err)
				}
			}
			first, second := startOne(t), startOne(t)
			fill(first, "ours", 3)
			fill(second, other.id, other.writes)
			backend := connect(t, first.front)
			first.front.Lead(second.address())
			if err := lossOf(t, backend, time.Minute); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v", err)
			}
			if _, err := backend.Client().KV.Put(t.Context(), "/late", ""); !errors.Is(err, members.ErrUnreachable) || !strings.Contains(err.Error(), want) {
				t.Errorf("a later write has got %v", err)
			}
		})
	}
}

func TestAWatchDoesNotResumeInAnotherHistory(t *testing.T) {
	t.Parallel()
	put := func(key string) clientv3.Op { return clientv3.OpPut(key, "") }
	history := []clientv3.Op{put("/a"), put("/b"), clientv3.OpDelete("/a")}
	for name, other := range map[string]struct {
		history           []clientv3.Op
		isCompact, isLoss bool
	}{
		"the same":           {history: history},
		"a write is lost":    {history: []clientv3.Op{put("/a"), put("/c"), clientv3.OpDelete("/a")}, isLoss: true},
		"a deletion is lost": {history: []clientv3.Op{put("/a"), put("/b"), put("/c")}, isLoss: true},
		"it is compacted":    {history: history, isCompact: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := startOne(t), startOne(t)
			for m, changes := range map[member][]clientv3.Op{first: history, second: append(slices.Clone(other.history), put("/next"))} {
				for _, change := range changes {
					_, err := etcdtest.Client(t, m.Etcd).Do(t.Context(), change)
					must(t, err)
				}
			}
			if other.isCompact {
				_, err := etcdtest.Client(t, second.Etcd).Compact(t.Context(), 5)
				must(t, err)
			}
			backend := connect(t, first.front)
			watch := backend.Client().Watch(t.Context(), "/", clientv3.WithPrefix(), clientv3.WithRev(1))
			for seen := 0; seen < len(history); {
				seen += len((<-watch).Events)
			}
			first.front.Lead(second.address())
			if answer := <-watch; (len(answer.Events) == 0) != other.isLoss {
				t.Errorf("the watch has got %v and %v", answer.Events, answer.Err())
			}
			if err := lossOf(t, backend, time.Millisecond); (err != nil) != other.isLoss {
				t.Errorf("the loss is %v", err)
			}
		})
	}
}

func lossOf(t *testing.T, backend *etcd.Backend, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return backend.Members().AwaitLoss(ctx)
}

func onStream(ctx context.Context, number int) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "stream", fmt.Sprint(number))
}
