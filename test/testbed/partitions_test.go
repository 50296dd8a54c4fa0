package testbed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/test/poll"
)

// TestLongALeaderThatIsCutOffStillAnswersClients starts only the members of etcd.
func TestLongALeaderThatIsCutOffStillAnswersClients(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	options, err := Options{Topology: Sharded, Replicated: true, Faults: true, WithoutHost: true}.complete()
	must(err)
	bed, err := open(t.Context(), options)
	must(err)
	t.Cleanup(func() { must(bed.Stop()) })
	must(bed.startMembers(t.Context()))
	leader, err := bed.EtcdLeader(t.Context())
	must(err)
	other := bed.EtcdMembers[(slices.Index(bed.EtcdMembers, leader)+1)%len(bed.EtcdMembers)]
	writeEndsWith := func(member *EtcdMember, want error) {
		t.Helper()
		client, err := bed.EtcdClient(member)
		must(err)
		defer func() { _ = client.Close() }()
		must(poll.Within(time.Minute).Until(t.Context(), func() error {
			ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(t.Context()), time.Second)
			defer cancel()
			_, err := client.Put(ctx, "key", "value")
			return poll.Want(errors.Is(err, want), fmt.Sprintf("a write to %s ends with %v, want %v", member.Name, err, want))
		}))
	}
	leader.CutOff()
	writeEndsWith(leader, rpctypes.ErrNoLeader)
	writeEndsWith(other, nil)
	leader.Rejoin()
	writeEndsWith(leader, nil)
}
