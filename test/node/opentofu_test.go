package node

import (
	"path/filepath"
	"strings"
	"testing"
)

const openTofuPage = "docs/consumers/opentofu.md"

func TestOpenTofuManagesAnInstanceThroughAConnectedCluster(t *testing.T) {
	needOwnNode(t)
	b := sharedSite(t).manualsTenants()
	b.consumer.run("krop bind root:provider:projects.example.org", timeout)
	r := newReader(t)
	b.connectCluster(r)
	plugins, err := filepath.Abs(packed + "tofu-plugins")
	must(t, err)
	// The package has the provider under Terraform's name for it, and OpenTofu looks under its own.
	r.run("mkdir plugins && cp -RL", plugins+"/*", "plugins/registry.opentofu.org")
	r.run("export TF_CLI_ARGS=-no-color TF_CLI_ARGS_init=-plugin-dir=plugins")

	r.follow(openTofuPage, "Create an instance")
	expect(t, "the tier in the workspace", b.consumer.get("project/wiki", "{.spec.tier}"), "small")
	uid := b.consumer.get("project/wiki", "{.metadata.uid}")
	// What the agent adds to the object must not look like drift.
	r.run("tofu plan -detailed-exitcode")

	r.follow(openTofuPage, "Change it")
	expect(t, "the changed instance", b.consumer.get("project/wiki", "{.metadata.uid} {.spec.tier}"), uid+" large")

	r.follow(openTofuPage, "Destroy it")
	expect(t, "what is left", b.consumer.run("kubectl get project/wiki configmap/wiki-settings --ignore-not-found -o name"), "")

	direct := strings.Join(strings.Fields(r.outputs("KUBE_CONFIG_PATH=workspace.kubeconfig tofu plan")), " ")
	if !strings.Contains(direct, "resource not found in OpenAPI index") {
		t.Errorf("a plan in the workspace does not fail as the page says: %s", direct)
	}
}

// connectCluster installs the agent in the node's cluster until the test ends.
func (b tenants) connectCluster(r reader) {
	r.saveKubeconfig("workspace.kubeconfig", b.consumer)
	r.run(`cp "$KUBECONFIG" cluster.kubeconfig`)
	b.t.Cleanup(func() {
		b.host.run("kubectl delete --ignore-not-found clusterbinding/shop", timeout)
		b.host.run("kubectl delete --ignore-not-found crd/projects.example.org connection/shop", timeout)
		b.host.run("kubectl delete clusterroles,clusterrolebindings -l agent.krop.opendefense.cloud/connection=shop")
		b.host.run("helm uninstall krop-agent --namespace krop-agent && kubectl delete namespace krop-agent", timeout)
	})
	b.host.showOnFailure("kubectl -n krop-agent logs deployment/krop-agent --tail=10")
	r.ownWords = strings.NewReplacer("registry.example.org/krop", "node.test/krop,image.tag="+versionIn(b.t, checkout.image, "node.test/krop:"))
	r.follow("docs/consumers/connect-a-cluster.md", "Connect your own cluster")
	b.host.awaitReady("clusterbinding/shop")
}
