package node

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheInstallationPassesItsCheck(t *testing.T) {
	b := sharedSite(t).newTenants()
	t.Log(b.login("admin", "root").run("krop check --setup --provider", b.providerPath))
}

// installKCP starts kcp only after the init container.
func TestBootstrapWaitsForKCPWithoutARestart(t *testing.T) {
	s := sharedSite(t)
	expect(t, "restarts of the init container", s.host.get(s.kropPods(), "{..initContainerStatuses[0].restartCount}"), "0")
}

func TestTheAdviceAboutRightsWorksAsPrinted(t *testing.T) {
	b := sharedSite(t).newTenants()
	b.openDefault()
	blueprint := read(t, testdata+"locks.yaml")
	refusal := b.provider.with(blueprint).outputs("kubectl apply -f -")
	advice := regexp.MustCompile("run there: `(kubectl [^`]+)`").FindStringSubmatch(refusal)
	if advice == nil || !strings.Contains(refusal, b.kropUser()) {
		t.Fatalf("want a refusal with krop's user and a command, got: %s", refusal)
	}
	created := strings.Fields(edited(t, b.host.run(advice[1]), " created", ""))
	t.Cleanup(func() { b.host.run("kubectl delete", strings.Join(created, " ")) })

	b.offer(blueprint, "locks.example.org")
	b.consumer.apply("apiVersion: example.org/v1\nkind: Lock\nmetadata: {name: door}\nspec: {holder: shop}")
	b.consumer.awaitReady("lock/door")
}
