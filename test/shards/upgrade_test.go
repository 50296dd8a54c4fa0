package shards

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/testbed"
)

// The chart runs krop bootstrap first. A replica of the previous release shows by its lease, and answers 404 at an address with a secret.
func TestBlueprintsKeepTheirAddressWhileAnEarlierReplicaRuns(t *testing.T) {
	const earlier, withSecret = etcd.DefaultPrefix + "/leases/members/earlier", "/" + wire.SecretSegment + "/"
	s := newScene(t)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{bed.Etcd.Address()}})
	s.must(err)
	s.Cleanup(func() { _ = client.Close() })
	leaves := func(ctx context.Context) error { _, err := client.Delete(ctx, earlier); return err }
	s.finally(leaves)
	_, err = client.Put(s.Context(), earlier, "shards,tickets")
	s.must(err)
	resource, name, err := bed.EndpointSlice(s.Context(), kcp.HomeExport)
	s.must(err)
	addresses := func() string {
		return s.inKropsWorkspace("get", resource.Resource, name, "-o=jsonpath={.status.endpoints}")
	}

	plain := strings.ReplaceAll(addresses(), wire.SecretIn(addresses()).After(""), "")
	bed.Krop.Kill()
	s.inKropsWorkspace("patch", resource.Resource, name, "--subresource=status", "--type=merge", `-p={"status":{"endpoints":`+plain+`}}`)
	s.kubectl(testbed.Admin, "krop", "bootstrap", "--external-url="+bed.Shard(root).VirtualWorkspaceURL(), testbed.AllMayProvide)
	s.restartKrop()
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if got := addresses(); strings.Contains(got, withSecret) {
			t.Fatalf("the earlier replica would answer 404 at %s", got)
		}
	}
	checked := func() string { return fmt.Sprint(bed.Check(s.Context(), "--wait=0")) }
	s.must(mentions(checked(), "OpenAddress", "stop all replicas of earlier ones"))

	s.must(leaves(s.Context()))
	s.eventually(func() error {
		for _, provider := range []testbed.User{providerOnRoot, providerOnBeta} {
			s.kubectl(provider, "get", "rgd/projects")
		}
		if report := checked(); strings.Contains(report, "OpenAddress") {
			return fmt.Errorf("an address is open: %s", report)
		}
		return mentions(addresses(), withSecret, "/shards/"+root, "/shards/"+beta)
	})
}
