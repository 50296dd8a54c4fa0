package leases

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

// replica takes part in the leases; crash ends its connection without giving anything back.
type replica struct {
	*Leases
	leave, crash func()
	replicas     *atomic.Int64
}

func startReplica(t *testing.T, etcd *embed.Etcd, name string) *replica {
	t.Helper()
	client := etcdtest.Client(t, etcd)
	leases := New(client, "/krop-leases", name)
	leases.ttl = 2 * time.Second // the least that etcd grants
	var replicas atomic.Int64
	leases.CountReplicas(func(count int) { replicas.Store(int64(count)) })
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); leases.Run(ctx) }()
	return &replica{
		Leases:   leases,
		replicas: &replicas,
		leave:    func() { cancel(); <-ended },
		crash:    func() { _ = client.Close() },
	}
}

func (r *replica) count() int {
	r.mutex.RLock()
	defer r.mutex.RUnlock()
	n := 0
	for _, owned := range r.owned {
		if owned {
			n++
		}
	}
	return n
}

func TestReplicasDivideTheClusters(t *testing.T) {
	t.Parallel()
	etcd := etcdtest.Run(t)
	a := startReplica(t, etcd, "a")
	eventually(t, "one replica owns all", func() bool { return a.count() == leaseSlices })

	gained := make(chan bool, leaseSlices)
	b := startReplica(t, etcd, "b")
	b.Subscribe(func(owns func(logicalcluster.Name) bool) {
		for i := range 100 {
			if owns(logicalcluster.Name(strconv.Itoa(i))) {
				gained <- true
				return
			}
		}
	})
	eventually(t, "two replicas share", func() bool {
		return a.count() > 0 && b.count() > 0 && a.count()+b.count() == leaseSlices
	})
	for i := range 1000 {
		cluster := logicalcluster.Name(strconv.Itoa(i))
		if a.Owns(cluster) == b.Owns(cluster) {
			t.Fatalf("cluster %s is owned by both or none", cluster)
		}
	}
	select {
	case <-gained:
	case <-time.After(5 * time.Second):
		t.Error("a replica was not told of what it gained")
	}

	eventually(t, "both count two", func() bool { return a.replicas.Load() == 2 && b.replicas.Load() == 2 })
	b.leave()
	eventually(t, "one is left", func() bool { return a.replicas.Load() == 1 })
	if b.count() != 0 {
		t.Error("a replica that has left still owns something")
	}
	eventually(t, "what was given back has an owner", func() bool { return a.count() == leaseSlices })
}

func TestAReplicaOfAnEarlierReleaseIsNoticed(t *testing.T) {
	t.Parallel()
	a := startReplica(t, etcdtest.Run(t), "a")
	eventually(t, "one replica owns all", func() bool { return a.count() == leaseSlices })
	for _, want := range []bool{true, false} {
		if got, err := a.AllKnowSecrets(t.Context()); got != want || err != nil {
			t.Errorf("got %t, %v; want %t", got, err, want)
		}
		if _, err := a.client.Put(t.Context(), a.prefix+membersFolder+"earlier", "shards,tickets"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAReplicaThatDiesLosesItsClusters(t *testing.T) {
	t.Parallel()
	etcd := etcdtest.Run(t)
	a, b := startReplica(t, etcd, "a"), startReplica(t, etcd, "b")
	eventually(t, "two replicas share", func() bool {
		return a.count() > 0 && b.count() > 0 && a.count()+b.count() == leaseSlices
	})
	b.crash()
	eventually(t, "the survivor owns all", func() bool { return a.count() == leaseSlices })
	eventually(t, "the dead one owns nothing", func() bool { return b.count() == 0 })
}

// TestAReplicaEndsWithoutALease is of an etcd that takes connections and says nothing.
func TestAReplicaEndsWithoutALease(t *testing.T) {
	t.Parallel()
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = mute.Close() }()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://" + mute.Addr().String()}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); New(client, "/krop-leases", "a").Run(ctx) }()
	asking, err := mute.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = asking.Close() }()
	cancel()
	select {
	case <-ended:
	case <-time.After(5 * time.Second):
		t.Error("it goes on asking for one")
	}
}

var eventually = poll.Within(20 * time.Second).Holds
