package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

// leaseSlices is into how many parts replicas divide the loop.
const leaseSlices = 64

// replica is one of several krops.
type replica struct {
	*testbed.Server
	address string
}

// replicas are two krops on one etcd, which has what the one krop had, and kcp is led to one of them.
type replicas struct {
	*proxy.Proxy
	etcd          *clientv3.Client
	first, second replica
}

// startReplicas puts two krops in the place of the one. Afterwards that runs as before.
func startReplicas(t *testing.T, with ...testbed.StartOption) *replicas {
	t.Helper()
	must(t, bed.Krop.Stop())
	t.Cleanup(func() { must(t, bed.Krop.Start(context.Background())) }) // the test's context has ended by then
	servers, client := startEtcd(t, filepath.Join(bed.Dir(), "data", "krop", "etcd"))
	r := &replicas{Proxy: startFront(t), etcd: client}
	r.first, r.second = newReplica(t, "krop-first", servers), newReplica(t, "krop-second", servers)
	for _, each := range []replica{r.first, r.second} {
		r.Lead(each.address)
		must(t, each.Start(t.Context(), with...))
	}
	return r
}

// startFront listens at krop's address in its place, as a load balancer does. It leads nowhere yet.
func startFront(t *testing.T) *proxy.Proxy {
	t.Helper()
	shard, err := bed.Kubectl(testbed.Admin).Run(t.Context(), "get", "shards", "root", "-o", "jsonpath={.spec.virtualWorkspaceURL}")
	must(t, err)
	address, err := url.Parse(shard.Stdout)
	must(t, err)
	front, err := proxy.Listen(net.JoinHostPort("127.0.0.1", address.Port()), "")
	must(t, err)
	t.Cleanup(func() { must(t, front.Close()) })
	return front
}

func newReplica(t *testing.T, name, servers string) replica {
	t.Helper()
	server, err := bed.AnotherKrop(name, 0, "--etcd-servers="+servers)
	must(t, err)
	t.Cleanup(server.Kill)
	return replica{server, server.Address()}
}

// startEtcd serves krop's data to whoever asks, until the test ends.
func startEtcd(t *testing.T, dir string) (servers string, client *clientv3.Client) {
	t.Helper()
	etcd, err := etcdtest.Start(t.Context(), dir, func(config *embed.Config) {
		config.Name = "krop"
		config.InitialCluster = config.InitialClusterFromName(config.Name)
	})
	must(t, err)
	t.Cleanup(etcd.Close)
	servers = etcdtest.URL(etcd)
	client, err = clientv3.New(clientv3.Config{Endpoints: []string{servers}})
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return servers, client
}

// leads has kcp talk to one of them from now on.
func (r *replicas) leads(consumer actor, to replica) {
	consumer.t.Helper()
	r.Lead(to.address)
	eventually(consumer.t, "requests get there", func() error {
		_, err := consumer.in(bundles).List(consumer.t.Context(), metav1.ListOptions{})
		return err
	})
}

// shares is how many parts of the loop each replica has.
func (r *replicas) shares(ctx context.Context) (map[string]int, error) {
	all, err := r.etcd.Get(ctx, "/krop/leases/slices/", clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	shares := map[string]int{}
	for _, kv := range all.Kvs {
		shares[string(kv.Value)]++
	}
	return shares, nil
}

// divided says what is wrong unless so many replicas have all parts among them.
func (r *replicas) divided(ctx context.Context, among int) error {
	shares, err := r.shares(ctx)
	if err != nil {
		return err
	}
	total := 0
	for _, share := range shares {
		total += share
	}
	if len(shares) != among || total != leaseSlices {
		return fmt.Errorf("parts by replica: %v; the first at %s: %v; the second at %s: %v", shares, r.first.address, r.first.Ready(ctx), r.second.address, r.second.Ready(ctx))
	}
	return nil
}

// twins are published and edited while there are two krops.
var twins = authored("twins")

// twin is their blueprint, with a child of the name's suffix.
func twin(suffix string) *unstructured.Unstructured {
	blueprint := childless("twins", "Twin", map[string]any{"id": "of", "template": map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": "${schema.metadata.name}-" + suffix},
		"data":     map[string]any{"of": "${schema.metadata.name}"},
	}})
	_ = unstructured.SetNestedField(blueprint.Object, authoringGroup, "spec", "schema", "group")
	return blueprint
}

func newTwin(name string) *unstructured.Unstructured {
	return instance("Twin", name, map[string]any{"size": int64(1)})
}

// TestTwoKropsOnOneEtcd: what is written through one is served by the other, blueprints too; they divide the loop, and when
// one is killed the other has all of it.
func TestTwoKropsOnOneEtcd(t *testing.T) {
	alone(t)
	provider, consumer := theOffers(t), newConsumer(t, "replicated")
	both := startReplicas(t)
	eventually(t, "they divide the loop", func() error { return both.divided(t.Context(), 2) })
	for _, metric := range []string{"krop_storage_members", "krop_storage_healthy_members"} {
		eventually(t, "a replica counts the member of etcd", func() error {
			if count, err := bed.KropMetric(t.Context(), metric); err != nil || count != 1 {
				return errors.Join(err, fmt.Errorf("%s is %v", metric, count))
			}
			return nil
		})
	}

	both.leads(consumer, both.first)
	_, err := provider.Resource(blueprints).Create(t.Context(), twin("before"), metav1.CreateOptions{})
	must(t, err)
	must(t, bindOfferings(t.Context(), consumer.user, "twins"))
	consumer.makes(bundles, bundle("one", map[string]any{"text": "first"}))
	consumer.makes(twins, newTwin("one"))

	both.leads(consumer, both.second)
	must(t, consumer.has(bundles, "one", "first", "spec", "text"))
	must(t, consumer.has(twins, "one", int64(1), "spec", "size"))
	consumer.patch(bundles, "one", `{"spec":{"text":"second"}}`)
	must(t, consumer.has(configMaps, "one", "second", "data", "text"))
	consumer.makes(twins, newTwin("two"))
	edited, err := json.Marshal(twin("after").Object)
	must(t, err)
	_, err = provider.Resource(blueprints).Patch(t.Context(), "twins", mergePatch, edited, metav1.PatchOptions{})
	must(t, err)

	both.leads(consumer, both.first)
	must(t, consumer.has(bundles, "one", "second", "spec", "text"))
	for _, name := range []string{"one", "two"} {
		eventually(t, "what was made through both has what the edited blueprint says", func() error {
			return consumer.has(configMaps, name+"-after", name, "data", "of")
		})
	}
	both.first.Kill()
	both.leads(consumer, both.second)
	// Nobody may look after it at the moment: whoever takes over has to find out.
	consumer.delete(configMaps, "one")
	consumer.delete(configMaps, "one-after")
	eventually(t, "the other one has all of the loop", func() error { return both.divided(t.Context(), 1) })
	eventually(t, "it repairs what happened meanwhile", func() error {
		return errors.Join(consumer.has(configMaps, "one", "second", "data", "text"), consumer.has(configMaps, "one-after", "one", "data", "of"))
	})
	consumer.delete(twins, "two")
	eventually(t, "it takes down what the first one made", func() error {
		return errors.Join(consumer.missing(twins, "two"), consumer.missing(configMaps, "two-after"))
	})
	must(t, both.first.Start(t.Context()))
	eventually(t, "they divide the loop again", func() error { return both.divided(t.Context(), 2) })
}
