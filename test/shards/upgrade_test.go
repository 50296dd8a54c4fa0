package shards

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
	"go.opendefense.cloud/krop/test/testbed"
)

// The chart runs krop bootstrap first. A replica of an earlier release is a lease without a value, and knows no shard in a path.
func TestBlueprintsKeepTheirAddressWhileAnEarlierReplicaRuns(t *testing.T) {
	const earlier, withName = etcd.DefaultPrefix + "/leases/members/earlier", "/" + kcp.ShardSegment + "/"
	s := newScene(t)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{bed.Etcd.Address()}})
	s.must(err)
	s.Cleanup(func() { _ = client.Close() })
	leaves := func(ctx context.Context) error { _, err := client.Delete(ctx, earlier); return err }
	s.finally(leaves)
	_, err = client.Put(s.Context(), earlier, "")
	s.must(err)

	addresses := func() string {
		return s.inKropsWorkspace("get", "cachedresourceendpointslice", kcp.HomeExport, "-o=jsonpath={.status.endpoints}")
	}
	bed.Krop.Kill()
	s.inKropsWorkspace("patch", "cachedresourceendpointslice", kcp.HomeExport, "--subresource=status", "--type=merge", `-p={"status":{"endpoints":null}}`)
	s.kubectl(testbed.Admin, "krop", "bootstrap", "--external-url="+bed.Shard(root).VirtualWorkspaceURL())
	s.restartKrop()
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if got := addresses(); strings.Contains(got, withName) {
			t.Fatalf("the earlier replica would answer 404 at %s", got)
		}
	}
	for _, provider := range []testbed.User{providerOnRoot, providerOnBeta} {
		s.kubectl(provider, "get", "rgd/projects")
	}

	s.must(leaves(s.Context()))
	s.eventually(func() error { return mentions(addresses(), fmt.Sprint(withName, root), fmt.Sprint(withName, beta)) })
}
