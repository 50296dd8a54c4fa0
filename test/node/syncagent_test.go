package node

import (
	"strings"
	"testing"
)

const (
	movePage = "docs/migrate/move-from-api-syncagent.md"

	oldBinding = `
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: db.example.org}
spec:
  reference: {export: {path: "PROVIDER", name: db.example.org}}
  permissionClaims:
  - {resource: secrets, verbs: ["*"], selector: {matchAll: true}, state: Accepted}
  - {resource: events, verbs: ["*"], selector: {matchAll: true}, state: Accepted}
  - {resource: namespaces, verbs: ["*"], selector: {matchAll: true}, state: Accepted}
`
	clusterWithPassword = `
apiVersion: v1
kind: Secret
metadata: {name: mine}
type: kubernetes.io/basic-auth
stringData: {username: app, password: chosen}
---
apiVersion: db.example.org/v1
kind: Cluster
metadata: {name: shop}
spec:
  instances: 1
  storage: {size: 1Gi}
  bootstrap: {initdb: {database: app, owner: app, secret: {name: mine}}}
`
	// agentsExport and agentsMarks are what api-syncagent v0.7.0 writes, but for the schema's fields.
	agentsExport = `
apiVersion: apis.kcp.io/v1alpha1
kind: APIResourceSchema
metadata: {name: v1.clusters.db.example.org}
spec:
  group: db.example.org
  scope: Namespaced
  names: {kind: Cluster, listKind: ClusterList, plural: clusters, singular: cluster}
  versions: [{name: v1, served: true, storage: true, schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}]
---
apiVersion: apis.kcp.io/v1alpha2
kind: APIExport
metadata: {name: db.example.org, annotations: {syncagent.kcp.io/agent-name: db}}
spec:
  resources: [{group: db.example.org, name: clusters, schema: v1.clusters.db.example.org, storage: {crd: {}}}]
  permissionClaims: [{resource: secrets, verbs: ["*"]}, {resource: events, verbs: ["*"]}, {resource: namespaces, verbs: ["*"]}]
`
	agentsMarks = `{name: hash, labels: {syncagent.kcp.io/remote-object-cluster: "CONSUMER"},
  annotations: {syncagent.kcp.io/remote-object-namespace: default, syncagent.kcp.io/remote-object-name: shop}}`
)

func TestADatabaseOfAPISyncAgentMovesWithItsPasswordAndItsRow(t *testing.T) {
	b, r := beforeAMove(t)
	b.provider.apply(agentsExport)
	namespace := b.orderFromAgent()
	b.consumer.run(`kubectl patch secret/mine clusters.db.example.org/shop --type=merge -p '{"metadata": {"finalizers": ["syncagent.kcp.io/cleanup"]}}'`)
	b.host.run("kubectl create namespace", namespace)
	onHost := strings.NewReplacer("db.example.org", "postgresql.cnpg.io", "{name: shop}", strings.ReplaceAll(agentsMarks, "CONSUMER", namespace))
	b.host.with(onHost.Replace(clusterWithPassword)).run("kubectl apply -f - -n", namespace)
	b.expectMove(r, namespace)
}

func beforeAMove(t *testing.T) (tenants, reader) {
	needOwnNode(t)
	b := sharedSite(t).newTenants()
	needCloudNativePG(t)
	r := newReader(t)
	r.saveKubeconfig("provider.kubeconfig", b.provider)
	r.saveKubeconfig("consumer.kubeconfig", b.consumer)
	r.run(`cp "$KUBECONFIG" host.kubeconfig`)
	r.ownWords = strings.NewReplacer("--user=krop", "--serviceaccount="+b.namespace+":krop", "root:provider", b.providerPath)
	r.follow(movePage, "Before you begin")
	b.provider.run("kubectl create clusterrolebinding consumer --clusterrole=cluster-admin --user=consumer")
	return b, r
}

// orderFromAgent returns the namespace that api-syncagent chooses on the host.
func (b tenants) orderFromAgent() (namespace string) {
	b.consumer.with(strings.ReplaceAll(oldBinding, "PROVIDER", b.providerPath)).retry("kubectl apply -f -")
	b.consumer.with(clusterWithPassword).retry("kubectl apply -f -")
	namespace = b.consumer.run(`kubectl get logicalcluster cluster -o 'jsonpath={.metadata.annotations.kcp\.io/cluster}'`)
	b.t.Cleanup(func() { b.host.run("kubectl delete namespace --wait=false", namespace) })
	return namespace
}

func (b tenants) expectMove(r reader, namespace string) {
	t, in := b.t, " -n "+namespace
	b.host.awaitReady(hostClusters + " --all" + in)
	psql := "psql postgresql://app:chosen@" + b.host.get(hostClusters+in, "{.items[0].status.writeService}") + "." + namespace + "/app -Atc"
	b.consumer.retry(psql, `"create table notes as select 'kept' as note"`)
	running := func() string {
		return b.host.get(hostClusters+",pods -l '!cnpg.io/jobRole'"+in, "{.items[*].metadata.uid} {.items[*].metadata.generation} {..restartCount}") +
			b.host.get("secret/mine"+in, "{.metadata.uid}")
	}
	before := running()

	t.Cleanup(func() { b.host.run("kubectl delete --ignore-not-found clusterrolebinding/krop-clusters") })
	r.follow(movePage, "Publish the blueprint", "Read the plan", "Release the objects", "Change the bindings", "Create the instances")
	t.Cleanup(func() { b.consumer.run("kubectl delete clusters.db.example.org --all", timeout) })
	b.consumer.awaitReady("clusters.db.example.org/shop")
	expect(t, "the objects and their restarts", running(), before)
	expect(t, "the row", b.consumer.run(psql, `"select note from notes"`), "kept")

	// The same file gives a new database with the same password.
	b.consumer.apply(edited(t, clusterWithPassword, "name: shop", "name: second"))
	b.consumer.awaitReady("clusters.db.example.org/second")
	isolated := b.consumer.get("clusters.db.example.org/second", `{.status.composition.resources[?(@.id=="main")].namespace}`)
	second := "postgresql://app:chosen@second-rw." + isolated + "/app"
	b.awaitRoute(second)
	expect(t, "the new database", b.consumer.run("psql", second, "-Atc 'select current_user'"), "app")
	expect(t, "the objects after a new order", running(), before)
}
