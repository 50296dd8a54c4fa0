package node

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

const (
	// sharedServer has one role, so that only krop keeps consumers from each other's rows.
	sharedServer = `
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {namespace: default, name: SERVER}
spec: {instances: 1, storage: {size: 1Gi}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: SERVER}
rules: [{apiGroups: [postgresql.cnpg.io], resources: [databases], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: SERVER}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: SERVER}
subjects: [{kind: ServiceAccount, namespace: NAMESPACE, name: krop}]
`
	databaseOnServer = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: ledgers}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Ledger, spec: {database: string}}
  resources:
  - id: db
    target: host
    template:
      apiVersion: postgresql.cnpg.io/v1
      kind: Database
      metadata: {namespace: default, name: db}
      spec: {cluster: {name: SERVER}, name: "${schema.spec.database}", owner: app}
  - id: login
    target: host
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: SERVER-app}}
  - id: connection
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}"}
      data: {uri: "${login.data.uri}"}
      stringData: {database: "${db.spec.name}"}
`
)

func TestASecondConsumerNeverReadsARowOnASharedServer(t *testing.T) {
	site := sharedSite(t)
	first, second := site.newTenants(), site.newTenants()
	needCloudNativePG(t)
	names := strings.NewReplacer("SERVER", uniqueName("server"), "NAMESPACE", first.namespace)
	first.host.apply(names.Replace(sharedServer))
	t.Cleanup(func() { first.host.with(names.Replace(sharedServer)).run("kubectl delete -f -", timeout) })
	first.host.awaitReady(names.Replace("-n default " + hostClusters + "/SERVER"))
	first.openDefault()
	first.offer(names.Replace(databaseOnServer), "ledgers.example.org")
	second.consumer.run("krop bind", first.providerPath+":ledgers.example.org", timeout)
	t.Cleanup(func() { second.consumer.run("kubectl delete ledgers --all", timeout) })

	ledger := func(name, database string) string {
		return fmt.Sprintf("---\n{apiVersion: example.org/v1, kind: Ledger, metadata: {name: %s}, spec: {database: %s}}", name, database)
	}
	orderAndAsk := func(b tenants, database, query string) string {
		b.consumer.apply(ledger("shop", database))
		b.consumer.awaitReady("ledger/shop")
		b.awaitRouteToDatabase("shop")
		const address = `"$(kubectl get secret shop -o 'go-template={{base64decode .data.uri}}?dbname={{base64decode .data.database}}')"`
		return b.consumer.run("psql", address, "-Atc", strconv.Quote(query))
	}
	orderAndAsk(first, "orders", "create table notes as select 'private' as note")
	second.expectRejection(ledger("shop", "orders"), "in use by another consumer")
	first.expectRejection(ledger("staging", "orders"), "in use by another instance")

	first.consumer.run("kubectl delete ledger/shop", timeout)
	second.expectRejection(ledger("shop", "orders"), "ask the provider")
	first.provider.await("the name orders", "krop orphans")
	expect(t, "the second consumer's tables", orderAndAsk(second, "other", "select count(*) from pg_tables where tablename = 'notes'"), "0")
	expect(t, "the first consumer's row", orderAndAsk(first, "orders", "select note from notes"), "private")
}
