package tickets_test

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	clocktesting "k8s.io/utils/clock/testing"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
)

var use = tickets.Use{Request: "watch widgets", User: "alice"}

type bed struct {
	*tickets.Store
	client *clientv3.Client
	clock  *clocktesting.FakeClock
}

func start(t *testing.T) bed {
	t.Helper()
	t.Parallel()
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	want(t, err, nil)
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	want(t, err, nil)
	t.Cleanup(backend.Close)
	b := bed{client: backend.Client().Client, clock: clocktesting.NewFakeClock(time.Now())}
	b.Store = tickets.New(b.client, "/krop", b.clock)
	return b
}

func want(t *testing.T, got, wanted error) {
	t.Helper()
	if !errors.Is(got, wanted) {
		t.Fatalf("got %v, want %v", got, wanted)
	}
}

func (b bed) issue(t *testing.T) tickets.Ticket {
	t.Helper()
	ticket, err := b.Issue(t.Context(), use)
	want(t, err, nil)
	return ticket
}

func (b bed) stored(t *testing.T) []*mvccpb.KeyValue {
	t.Helper()
	found, err := b.client.Get(t.Context(), "/krop/tickets/", clientv3.WithPrefix())
	want(t, err, nil)
	return found.Kvs
}

func TestOneOfManyRequestsSpendsATicket(t *testing.T) {
	b := start(t)
	ticket := b.issue(t)
	var spent atomic.Int32
	var requests sync.WaitGroup
	for range 20 {
		requests.Go(func() {
			if err := b.Spend(t.Context(), ticket, use); err == nil {
				spent.Add(1)
			} else if !errors.Is(err, tickets.ErrInvalid) {
				t.Error(err)
			}
		})
	}
	requests.Wait()
	if left := b.stored(t); spent.Load() != 1 || len(left) != 0 {
		t.Errorf("spent %d times, and etcd has %v", spent.Load(), left)
	}
}

func TestTicketsExpireWithASharedLease(t *testing.T) {
	b := start(t)
	first, second := b.issue(t), b.issue(t)
	stored := b.stored(t)
	if len(stored) != 2 || stored[0].Lease != stored[1].Lease {
		t.Fatalf("etcd has %v", stored)
	}
	for _, entry := range stored {
		_, isObject := etcd.ParseKey(strings.TrimPrefix(string(entry.Key), "/krop/"))
		for _, secret := range []string{string(first), string(second), use.Request, use.User} {
			if isObject || strings.Contains(entry.String(), secret) {
				t.Errorf("etcd has %v", entry)
			}
		}
	}
	lease, err := b.client.TimeToLive(t.Context(), clientv3.LeaseID(stored[0].Lease))
	want(t, err, nil)
	if lease.GrantedTTL != 30 {
		t.Errorf("the lease lasts %d s", lease.GrantedTTL)
	}
	b.clock.Step(10 * time.Second)
	later := b.issue(t)
	_, err = b.client.Revoke(t.Context(), lease.ID) // as etcd does when it expires
	want(t, err, nil)
	want(t, b.Spend(t.Context(), first, use), tickets.ErrInvalid)
	want(t, b.Spend(t.Context(), later, use), nil)
}

func TestClocksMayDifferButARestoreRevivesNoOldTicket(t *testing.T) {
	b := start(t)
	for _, difference := range []time.Duration{-30 * time.Second, 30 * time.Second} {
		other := tickets.New(b.client, "/krop", clocktesting.NewFakeClock(b.clock.Now().Add(difference)))
		want(t, other.Spend(t.Context(), b.issue(t), use), nil)
	}
	ticket := b.issue(t)
	saved := b.stored(t)[0]
	want(t, b.Spend(t.Context(), ticket, use), nil)
	b.clock.Step(61 * time.Second)
	_, err := b.client.Put(t.Context(), string(saved.Key), string(saved.Value))
	want(t, err, nil)
	want(t, b.Spend(t.Context(), ticket, use), tickets.ErrInvalid)
}

func TestFullEtcdAcceptsTicketsButIssuesNone(t *testing.T) {
	b := start(t)
	alarm := func(action pb.AlarmRequest_AlarmAction) {
		_, err := pb.NewMaintenanceClient(b.client.ActiveConnection()).Alarm(t.Context(), &pb.AlarmRequest{Action: action, Alarm: pb.AlarmType_NOSPACE})
		want(t, err, nil)
	}
	ticket := b.issue(t)
	alarm(pb.AlarmRequest_ACTIVATE)
	_, err := b.Issue(t.Context(), use)
	want(t, err, rpctypes.ErrNoSpace)
	want(t, b.Spend(t.Context(), ticket, use), nil)

	alarm(pb.AlarmRequest_DEACTIVATE)
	_, err = b.Issue(t.Context(), use)
	want(t, err, rpctypes.ErrNoSpace) // etcd is left alone for a while
	b.clock.Step(10 * time.Second)
	want(t, b.Spend(t.Context(), b.issue(t), use), nil)
}
