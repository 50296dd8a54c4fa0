package node

import (
	"fmt"
	"testing"
)

func TestTheSecretOfACacheConnectsAlsoAfterARotation(t *testing.T) {
	b := sharedSite(t).newTenants()
	b.offer(read(t, "examples/cache/blueprint.yaml"), caches)
	b.order("examples/cache/shop.yaml", "shop")
	b.awaitRouteToCache("shop")
	b.consumer.run(writeKey("shop"))
	b.expectKey("shop")
	b.consumer.await("Ready to accept connections", "krop logs cache/shop")

	before := b.consumer.get("secret/shop-cache", "{.data.password}")
	b.consumer.run(`kubectl patch cache/shop --type=merge -p '{"spec": {"rotation": "second"}}'`)
	b.consumer.awaitReady("cache/shop")
	b.awaitRouteToCache("shop")
	expect(t, "the answer after the rotation", b.consumer.run(valkey("shop", "ping")), "PONG")
	if b.consumer.get("secret/shop-cache", "{.data.password}") == before {
		t.Error("the password is the same")
	}
}

func TestAnApplicationAnswersWithEachNewImage(t *testing.T) {
	b := sharedSite(t).newTenants()
	b.offer(read(t, "examples/application/blueprint.yaml"), applications)
	b.order("examples/application/shop.yaml", "shop")
	visit := func() string {
		address := b.consumer.get("application/shop", "{.status.url}")
		b.awaitRoute(address)
		return b.consumer.run("wget -qO-", address)
	}
	expect(t, "the page", visit(), "version 1 on postgres://db.example.org/shop")

	b.consumer.run(`kubectl patch application/shop --type=merge -p '{"spec": {"image": "example.org/shop:2"}}'`)
	b.consumer.awaitReady("application/shop")
	expect(t, "the next page", visit(), "version 2 on postgres://db.example.org/shop")
}

func TestPostgresConnectsAtTheFirstTryAndKeepsARow(t *testing.T) {
	b := sharedSite(t).newTenants()
	needCloudNativePG(t)
	b.offer(read(t, "examples/postgres/blueprint.yaml"), databases)
	b.order("examples/postgres/shop.yaml", "shop")
	b.awaitRouteToDatabase("shop-postgres")
	b.consumer.run(writeRow("shop"))
	cluster := b.inNamespaceOf("shop") + " " + hostClusters + "/shop-db"

	// Fencing stops PostgreSQL, and leaves its Pod.
	b.host.run("kubectl annotate", cluster, `cnpg.io/fencedInstances='["*"]'`)
	b.consumer.run("kubectl wait --for=condition=Ready=False postgrescluster/shop", timeout)
	b.host.run("kubectl annotate", cluster, "cnpg.io/fencedInstances-")
	b.consumer.awaitReady("postgrescluster/shop")
	b.awaitRouteToDatabase("shop-postgres")
	b.expectRow("shop")

	b.consumer.run("kubectl annotate postgrescluster/shop krop.opendefense.cloud/data-policy=Retain")
	b.consumer.run("kubectl delete postgrescluster/shop", timeout)
	b.host.run("kubectl annotate", cluster, "krop.opendefense.cloud/retained-")
	b.order("examples/postgres/shop.yaml", "shop")
	b.expectRow("shop")
}

const hostClusters = "clusters.postgresql.cnpg.io"

func (b tenants) inNamespaceOf(database string) string {
	return "-n " + b.consumer.get("postgrescluster/"+database, `{.status.composition.resources[?(@.id=="cluster")].namespace}`)
}

func TestAFunctionRunsFromItsImage(t *testing.T) {
	b := sharedSite(t).newTenants()
	b.addFunction("subnets", versionIn(t, "function", functionImage), "")
	b.provider.awaitReady("function/subnets")
	b.offer(read(t, "examples/function/blueprint.yaml"), "networks.example.org")
	b.consumer.apply(read(t, "examples/function/office.yaml"))
	b.consumer.awaitReady("network/office")
	expect(t, "the routes", b.consumer.get("configmap/office-routes", "{.data.ranges}"), "10.0.0.0/28,10.0.0.128/25")
}

const functionImage = "node.test/function@"

func (b tenants) addFunction(name, digest, argument string) {
	b.provider.apply(fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata: {name: %s}
spec: {image: %q, runtime: {args: [%s]}}`, name, functionImage+digest, argument))
	b.t.Cleanup(func() {
		b.provider.run("kubectl delete rgd --all", timeout, "&& kubectl delete function", name, timeout)
	})
	b.provider.showOnFailure("krop why function/" + name)
}
