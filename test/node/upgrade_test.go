package node

import (
	"strings"
	"testing"
)

func TestAnUpgradeKeepsARowAndRestartsNoServer(t *testing.T) {
	s := ownSite(t)
	needCloudNativePG(t)
	s.install(release, "")
	b := s.newTenants()
	b.offer(read(t, release.sources+"examples/postgres/blueprint.yaml"), databases)
	b.order(release.sources+"examples/postgres/shop.yaml", "shop")
	b.consumer.retry(writeRow("shop")) // The release says Ready too early.
	askStart := psql("shop", "select pg_postmaster_start_time()")
	started := b.consumer.run(askStart)

	b.upgradeWithACache()

	b.consumer.awaitReady("postgrescluster/shop")
	b.expectRow("shop")
	expect(t, "the start of PostgreSQL", b.consumer.run(askStart), started)
}

func TestAnUpgradeOfTwoReplicas(t *testing.T) {
	s := ownSite(t)
	s.newAdmin().follow(storagePage, "Use an etcd cluster")
	s.install(release, "--values examples/etcd/values.yaml")
	s.newTenants().upgradeWithACache()
	expect(t, "new and ready replicas", s.host.get("deployment/krop -n "+s.namespace, "{.status.updatedReplicas} {.status.readyReplicas}"), "2 2")
}

// upgradeWithACache follows docs/admin/upgrade.md. A cache from before stays as it is, and the new krop takes orders.
func (b tenants) upgradeWithACache() {
	b.offer(read(b.t, release.sources+"examples/cache/blueprint.yaml"), caches)
	b.order(release.sources+"examples/cache/shop.yaml", "shop")
	b.consumer.retry(writeKey("shop")) // That blueprint has no probe.
	const objects, uids = "cache/shop secret/shop-cache", "{.items[*].metadata.uid}"
	before := b.consumer.get(objects, uids)
	oldPods := strings.Fields(b.host.run("kubectl get -o name", b.kropPods()))

	b.helm(checkout, "--reset-then-reuse-values")
	b.kubectl("rollout status deployment/krop", timeout)
	b.kubectl("wait --for=delete", strings.Join(oldPods, " "), timeout)
	b.consumer.retry("kubectl get", caches)
	b.provider.run("krop prepare", timeout)
	b.openDefault() // the release's examples share it

	b.order(release.sources+"examples/cache/shop.yaml", "blog")
	b.consumer.retry(writeKey("blog"))
	b.consumer.awaitReady("cache/shop")
	b.expectKey("shop")
	expect(b.t, "the UIDs", b.consumer.get(objects, uids), before)
	flags := b.host.get("deployment/krop -n "+b.namespace, "{.spec.template.spec.containers[0].args[1:]}")
	b.host.retry("kubectl -n", b.namespace, "exec deployment/krop -- krop check", flags)
}
