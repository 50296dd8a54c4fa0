package node

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAMistakeBreaksOneOfFiveCachesAndARollbackRestoresIt(t *testing.T) {
	t.Parallel()
	const args = "args: [--requirepass, $(password)]"
	for _, mistake := range []struct{ name, old, replacement string }{
		{"flag", args, "args: [--requirepas, $(password)]"},
		{"image", "valkey/valkey:8", "node.test/missing:1"},
		{"crash", args, "command: [sh, -c, 'valkey-server --requirepass $(password) & sleep 30; exit 1']"},
	} {
		t.Run(mistake.name, func(t *testing.T) {
			b := sharedSite(t).newTenants()
			names, blueprint := []string{"blog", "chat", "mail", "shop", "wiki"}, read(t, "examples/cache/blueprint.yaml")
			b.offer(blueprint, caches)
			b.order("examples/cache/shop.yaml", names...)
			for _, name := range names {
				b.awaitRouteToCache(name)
				b.consumer.run(writeKey(name))
			}

			broken := b.rollOutMistake("caches", edited(t, blueprint, mistake.old, mistake.replacement))
			others := slices.DeleteFunc(names, func(name string) bool { return name == broken })
			b.consumer.run("kubectl wait --for=condition=Ready --timeout=0 caches", strings.Join(others, " "))

			b.provider.run("krop rollback rgd/caches")
			t.Log(b.provider.run("krop rollout status rgd/caches --timeout=" + rolloutPatience.String()))
			b.consumer.awaitReady("caches --all")
			b.awaitRouteToCache(broken)
			b.consumer.run(writeKey(broken))
			time.Sleep(35 * time.Second) // A server that still crashes loses the key meanwhile.
			for _, name := range append(others, broken) {
				b.expectKey(name)
			}
		})
	}
}

// The operator's status has no observedGeneration, and stays Ready for a while after the edit.
func TestAMissingImageBreaksOneOfTwoDatabases(t *testing.T) {
	b := sharedSite(t).newTenants()
	needCloudNativePG(t)
	blueprint := read(t, "examples/postgres/blueprint.yaml")
	withImage := func(image string) string {
		return edited(t, blueprint, "        storage:", "        imageName: "+image+"\n        storage:")
	}
	b.offer(withImage("node.test/postgres:17"), databases)
	b.order("examples/postgres/shop.yaml", "blog", "shop")
	for _, name := range []string{"blog", "shop"} {
		b.awaitRouteToDatabase(name + "-postgres")
		b.consumer.run(writeRow(name))
	}

	broken := b.rollOutMistake("postgresclusters", withImage("node.test/missing:17"))
	b.expectRow(map[string]string{"blog": "shop", "shop": "blog"}[broken])

	b.provider.run("krop rollback rgd/postgresclusters")
	in, cluster := b.inNamespaceOf(broken), broken+"-db"
	b.host.run("kubectl wait --for=jsonpath={.spec.imageName}=node.test/postgres:17", in, hostClusters, cluster, timeout)
	// CloudNativePG does not replace a Pod that has never started.
	b.host.run("kubectl", in, "delete pods --field-selector=status.phase=Pending -l cnpg.io/cluster="+cluster, timeout)
	t.Log(b.provider.run("krop rollout status rgd/postgresclusters", timeout))
	b.consumer.awaitReady("postgresclusters --all")
	b.awaitRouteToDatabase(broken + "-postgres")
	b.expectRow("blog")
	b.expectRow("shop")
}

// rollOutMistake expects the rollout of a second revision to stop after one instance, and returns its name.
func (b tenants) rollOutMistake(plural, blueprint string) string {
	b.provider.apply(blueprint)
	b.t.Log(b.provider.outputs("krop rollout status rgd/"+plural, "--timeout="+rolloutPatience.String()))
	expect(b.t, "the rollout", b.provider.get("rgd/"+plural, "{.status.rollout.state}"), "Stopped")
	moved := strings.Fields(b.consumer.get(plural, "{.items[?(@.status.composition.graphRevision!=1)].metadata.name}"))
	if len(moved) != 1 {
		b.t.Fatalf("the mistake has reached %v, want one instance", moved)
	}
	b.consumer.run("kubectl wait --for=condition=Ready=False", plural, moved[0], timeout)
	return moved[0]
}
