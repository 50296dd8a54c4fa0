package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/internal/agent"
	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func metric(t *testing.T, of *testbed.Agent, name string) float64 {
	t.Helper()
	value, err := of.Metric(t.Context(), name)
	must(t, err)
	return value
}

// TestAnotherReplicaTakesOver runs alone, since it stops the agent.
func TestAnotherReplicaTakesOver(t *testing.T) {
	s := newScene(t, sharedAPI, "replicas")
	first, second := cluster.Agents[0], cluster.Agents[1]
	local, remote := s.ready("a", ""), s.remote.hasStore("a")
	must(t, cluster.StartAgent(t.Context(), 1))
	if metric(t, first, "krop_agent_leader") != 1 || metric(t, second, "krop_agent_leader") != 0 {
		t.Error("the first replica doesn't lead alone")
	}

	must(t, first.Stop())
	eventually(t, func() error {
		if metric(t, second, "krop_agent_instances") == 0 {
			return errors.New("the second replica has not passed over the instance")
		}
		return nil
	})
	s.awaitBinding("True/")
	s.local.hasStore("a", field(local.GetResourceVersion(), "metadata", "resourceVersion"))
	s.remote.hasStore("a", field(remote.GetResourceVersion(), "metadata", "resourceVersion"))
	if writes := metric(t, second, "krop_agent_writes_total"); writes > 0 {
		t.Errorf("taking over took %v writes, though nothing has changed", writes)
	}

	// The webhook leads to the first replica, which follows now.
	must(t, first.Start(context.Background()))
	eventually(t, func() error {
		if _, err := s.local.apply("b", "tier: no label", "--dry-run=server"); err == nil {
			return errors.New("a follower doesn't check writes")
		}
		return nil
	})
	s.ready("b", "")

	must(t, errors.Join(first.Stop(), second.Stop()))
	s.awaitConnection("False/AgentStopped")
	s.awaitBinding("False/AgentStopped")
	s.local.hasStore("a", condition("Ready", "False/AgentStopped"))
	contains(t, s.local.why("a"), "store/a is not ready", "the agent has stopped")
	s.remote.hasStore("a", alive(remote))
	must(t, s.local.edit("b", "text: meanwhile"))
	must(t, s.local.in(testbed.AgentNamespace).patch(api.Secrets, "krop-agent-webhook", "stringData: {tls.crt: expired}"))
	must(t, first.Start(context.Background()))
	s.local.awaitStore("b", isReady, field("meanwhile", "status", "echo"))
	s.local.awaitStore("a", isReady)
	s.awaitBinding("True/")
	eventually(t, func() error {
		if _, err := s.local.apply("b", "tier: no label", "--dry-run=server"); err == nil {
			return errors.New("the webhook has no new certificate")
		}
		return nil
	})
}

// TestLongReadyEndsWithoutAnOrderlyStop runs alone, since it kills the agent.
func TestLongReadyEndsWithoutAnOrderlyStop(t *testing.T) {
	s := newScene(t, sharedAPI, "crashes")
	first, second, home := cluster.Agents[0], cluster.Agents[1], s.local.in(testbed.AgentNamespace)
	isStopped := condition("Ready", "False/AgentStopped")
	local := s.ready("a", "")

	// A follower that stops beside a living leader writes nothing.
	must(t, cluster.StartAgent(t.Context(), 1))
	must(t, second.Stop())
	s.local.hasStore("a", field(local.GetResourceVersion(), "metadata", "resourceVersion"))

	// After a crash, only the Lease tells.
	contains(t, s.local.why("a"), "store/a is ready")
	first.Kill()
	must(t, home.patch(api.Leases, api.Name, `spec: {renewTime: "2020-01-01T00:00:00.000000Z"}`))
	contains(t, s.local.why("a"), "store/a is not ready", "no agent has renewed its Lease since 2020-01-01")

	// A replica that fails before it leads says so.
	taken, err := net.Listen("tcp", second.WebhookAddress)
	must(t, err)
	if err := second.Start(t.Context()); err == nil { // it may have been ready for a moment
		<-second.Exited()
	}
	must(t, taken.Close())
	s.local.hasStore("a", isStopped)
	must(t, first.Start(context.Background()))
	s.local.awaitStore("a", isReady)

	// So does a leader that can't renew its Lease.
	home.prints("patch", "role", api.Name, "--type=json", `--patch=[{"op": "replace", "path": "/rules/3/resourceNames", "value": ["another"]}]`)
	s.local.awaitStore("a", isStopped)
	<-first.Exited()
	home.prints("patch", "role", api.Name, "--type=json", `--patch=[{"op": "replace", "path": "/rules/3/resourceNames", "value": ["krop-agent"]}]`)
	must(t, first.Start(context.Background()))
	s.local.awaitStore("a", isReady)
	s.awaitBinding("True/")
}

// prefixed maps the namespace "mapped" of the cluster to another one.
type prefixed struct{}

func (prefixed) ToWorkspace(_ schema.GroupResource, local instance.Key) instance.Key {
	if local.Namespace == "mapped" {
		local.Namespace = "second-mapped"
	}
	return local
}

func (prefixed) ToCluster(_ schema.GroupResource, remote instance.Key) (instance.Key, bool) {
	namespace := remote.Namespace
	remote.Namespace = strings.TrimPrefix(namespace, "second-")
	return remote, namespace != "mapped"
}

// TestLongASecondClusterMapsNamesAndTakesNothingByItself has its agent in this process, since only Go code can give it a Mapper.
func TestLongASecondClusterMapsNamesAndTakesNothingByItself(t *testing.T) {
	s := shared(t, "rebuilt")
	s.ready("a", "text: one")
	remote := s.remote.hasStore("a")
	second, err := bed.StartCluster(t.Context(), "rebuilt")
	must(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", second.AgentKubeconfig)
	must(t, err)
	ended := make(chan error)
	go func() {
		ended <- agent.Run(t.Context(), agent.Config{
			Cluster: config, Namespace: testbed.AgentNamespace, Replica: "test", Mapper: prefixed{},
			WebhookAddress: second.Agents[0].WebhookAddress, ProbeAddress: second.Agents[0].Address(),
		})
	}()
	t.Cleanup(func() { must(t, <-ended) })
	must(t, second.Connect(t.Context(), testbed.Consumer, "rebuilt", s.api(), "--adopt"))
	other := side{t, second.Admin, clientOf(t, second.Admin), s.local.stores, "rebuilt"}
	other.await(api.ClusterBindings, "rebuilt", isReady)

	local, mapped := other.in("mapped"), s.remote.in("second-mapped")
	local.addNamespace()
	must(t, local.create("a", "text: one"))
	local.awaitStore("a", isReady)
	local.has(api.Secrets, "a-login", password("one"))
	must(t, mapped.patch(api.ConfigMaps, "a-settings", "data: {added: later}"))
	local.await(api.ConfigMaps, "a-settings", field("later", "data", "added"))
	must(t, local.delete(local.stores, "a"))
	local.awaitGone(local.stores, "a")
	mapped.lacks(mapped.stores, "a")

	// To the workspace, a rebuilt cluster is another one.
	other.addNamespace()
	err = other.create("a", "text: two")
	contains(t, err, "belongs to another cluster", api.AnnotationClusterUID)
	s.remote.hasStore("a", alive(remote), field("one", "spec", "text"))
	must(t, s.remote.patch(s.remote.stores, "a", fmt.Sprintf("metadata: {annotations: {%s: null, %s: null}}", api.AnnotationClusterUID, api.AnnotationObjectUID)))
	must(t, other.create("a", "text: two"))
	other.awaitStore("a", isReady)
	other.has(api.Secrets, "a-login", password("two"))
	s.remote.hasStore("a", alive(remote))
	s.local.awaitStore("a", condition("Ready", "False/OwnedByAnother"))
}
