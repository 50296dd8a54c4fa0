package shipping

import (
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// blueprints checks which blueprints the workspace has, as "NAME NAME".
func (p provider) blueprints(want string) {
	p.t.Helper()
	p.run("kubectl get rgd -o jsonpath='<{.items[*].metadata.name}>'", "<"+want+">")
}

func TestLongASharedDependencyGoesWithItsLastUser(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "sharing")
	p.publish("disk 1.0.0")
	p.publish("shop 1.0.0", "disk ^1")
	p.publish("queue 1.0.0", "disk ^1")
	p.install("shop ^1")
	const identity = "kubectl get rgd disks -o jsonpath={.metadata.uid}"
	before := p.run(identity)

	p.publish("disk 1.1.0")
	p.install("queue ^1")
	p.has("queue", "disk 1.0.0, queue 1.0.0")
	p.run("krop upgrade package/queue", "disk moves from 1.0.0 to 1.1.0", "also changes package/shop")
	p.await("kubectl get package shop -o jsonpath='{.status.revisions[-1].packages[0].version}'", "1.1.0")

	p.run("kubectl delete package shop", `stays: Package "queue" needs it`)
	p.blueprints("disks queues")
	p.run(identity, before)
	p.awaitReady("queue")

	p.run("kubectl delete package queue")
	p.blueprints("")
}

func TestNeitherAnUpgradeNorARemovalTakesABlueprintWithInstances(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "keeping")
	consumer := p.as(testbed.Consumer)
	p.publish("disk 1.0.0")
	p.publish("cache 1.0.0")
	p.publish("shop 1.0.0", "disk ^1", "cache ^1")
	p.publish("shop 2.0.0")
	p.install("shop ^1")
	p.order("disk")
	const identity = "kubectl get disks.keeping.example.org/keeping configmap/keeping -o jsonpath='{.items[*].metadata.uid}'"
	before := consumer.run(identity)

	p.install("shop ^2")
	p.await("kubectl get rgd -o jsonpath='<{.items[*].metadata.name}>'", "<disks shops>")
	p.run(`kubectl get package shop -o jsonpath='{.status.objects[?(@.name=="disks")].state}'`, "Kept")

	p.run("kubectl delete package shop", "stays: it has 1 instance")
	p.blueprints("disks")
	consumer.run(identity, before)

	// The next installation takes the blueprint back, and its removal is complete once nothing is in use.
	p.publish("disk 1.1.0")
	p.install("shop ^1")
	p.awaitChild("1.1.0")
	consumer.run(identity, before)
	consumer.run("kubectl delete disks.keeping.example.org/keeping")
	p.run("kubectl delete package shop")
	p.blueprints("")
}
