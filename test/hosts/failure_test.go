package hosts

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	created     = `"creationTimestamp"`
	unavailable = `"code":503`
)

func TestAHostThatIsDownDelaysNoOtherAndComesBack(t *testing.T) {
	t.Parallel()
	network, kubeconfig := throughProxy(t)
	provider.apply(t, secret("far", kubeconfig)+host("far", ""))
	relays := api{"Relay", `{names: [eu, far], select: "${schema.spec.region}"}`, "default"}
	relays.offer(t, consumer)
	const far = `"region": "far"`
	consumer.apply(t, relays.instance("stays", far))
	for name, fault := range map[string][2]func(){"refused": {network.Disconnect, network.Reconnect}, "hangs": {network.Pause, network.Resume}} {
		consumer.apply(t, relays.instance("goes", far))
		fault[0]()
		contains(t, relays.post(t, consumer, "new", far), unavailable, `the host cluster \"far\" can't be reached now`)
		provider.awaitHost(t, "far", "HostUnreachable")
		if answer := relays.post(t, consumer, "new", far); !strings.Contains(answer, unavailable) || strings.Contains(answer, "retryAfterSeconds") {
			t.Errorf("want a 503 that kubectl doesn't repeat, got %s", answer)
		}
		contains(t, relays.post(t, consumer, name, ""), created)
		consumer.await(t, "tell the provider", "krop why relay/stays")
		provider.await(t, `the Host "far" can't be used`, "krop why rgd/relays")
		contains(t, provider.apply(t, strings.Replace(relays.blueprint(), "text: wanted", "text: wanted, after: "+name, 1)), "not all hosts are checked")
		consumer.run(t, "kubectl delete relay goes --wait=false")
		us.run(t, "kubectl delete configmaps -l note=stays")
		contains(t, us.run(t, notes, "goes"), "=wanted")

		fault[1]()
		us.await(t, "=wanted", notes, "stays")
		consumer.run(t, "kubectl wait --for=delete relay/goes --timeout=90s; kubectl wait --for=condition=Ready relay/stays --timeout=90s")
		us.hasNoNote(t, "goes")
		us.revertsDrift(t, "stays")
		provider.await(t, "rgd/relays is ready.", "krop why rgd/relays | sed s/resourcegraphdefinition/rgd/")
	}
	consumer.run(t, "kubectl delete relays --all")
	provider.run(t, "kubectl delete rgd relays; kubectl delete host far")
}

func TestRotatedCredentialsArePickedUp(t *testing.T) {
	t.Parallel()
	provider.apply(t, secret("rotated", accountOnSecond(t, "old", ""))+host("rotated", ""))
	keys := api{"Key", "{names: [rotated]}", "default"}
	keys.offer(t, consumer)
	consumer.apply(t, keys.instance("key", ""))

	us.run(t, "kubectl -n kube-system delete serviceaccount old")
	contains(t, provider.awaitHost(t, "rotated", "KubeconfigRejected"), "rejects the credentials")
	contains(t, keys.post(t, consumer, "new", ""), unavailable)
	provider.apply(t, secret("rotated", accountOnSecond(t, "new", "")))
	provider.awaitHost(t, "rotated", "Connected")
	us.revertsDrift(t, "key")

	// Another Host at the same address has not lent its credentials, and does not get these.
	provider.apply(t, secret("rotated", accountOnSecond(t, "weak", "--namespaces=kube-public")))
	await(t, `"code":403`, func() string {
		return consumer.run(t, "kubectl delete key new --ignore-not-found --wait=false") + keys.post(t, consumer, "new", "")
	})
	provider.apply(t, secret("rotated", toSecond(t)))
	consumer.run(t, "kubectl delete keys --all")
}

func TestAnotherClusterIsLeftAloneUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	provider.apply(t, secret("rebuilt", toSecond(t))+host("rebuilt", ""))
	moves := api{"Move", "{names: [rebuilt]}", "default"}
	moves.offer(t, consumer)
	consumer.apply(t, moves.instance("moves", "")+moves.instance("waits", ""))

	other, err := os.ReadFile(filepath.Join(folder, "eu.kubeconfig"))
	must(t, err)
	provider.apply(t, secret("rebuilt", string(other)))
	identity := eu.run(t, "kubectl get namespace kube-system -o jsonpath={.metadata.uid}")
	contains(t, provider.awaitHost(t, "rebuilt", "IdentityChanged"), "set spec.identity to "+identity)
	contains(t, moves.post(t, consumer, "new", ""), unavailable)
	consumer.run(t, "kubectl delete move waits --wait=false")
	consumer.await(t, "can't be deleted", "kubectl get move waits -o json")
	report, err := bed.Check(t.Context(), "--wait=0")
	must(t, err)
	contains(t, report.String(), "WrongHost", "/rebuilt")
	eu.hasNoNote(t, "moves")

	provider.apply(t, host("rebuilt", "identity: "+identity))
	eu.await(t, "=wanted", notes, "moves")
	consumer.run(t, "kubectl wait --for=delete move/waits --timeout=90s")
	contains(t, us.run(t, "kubectl delete configmaps -l 'note in (moves, waits)'"), "moves-", "waits-") // the old cluster has kept both
}

func TestAClusterThatIsGoneIsGivenUpByForce(t *testing.T) {
	t.Parallel()
	network, kubeconfig := throughProxy(t)
	provider.apply(t, secret("gone", kubeconfig)+host("gone", ""))
	ruins := api{"Ruin", "{names: [gone]}", "default"}
	ruins.offer(t, consumer)
	consumer.apply(t, ruins.instance("first", "")+ruins.instance("second", ""))
	network.Disconnect()
	consumer.run(t, "kubectl delete ruin first --wait=false")
	consumer.await(t, "can't be deleted", "kubectl get ruin first -o json")

	provider.fails(t, "", "kubectl delete host gone", "2 instances", "force-delete=true")
	provider.run(t, "kubectl annotate host gone krop.opendefense.cloud/force-delete=true; kubectl delete host gone")
	consumer.run(t, "kubectl wait --for=delete ruin/first --timeout=90s; kubectl get ruin second")
	contains(t, ruins.post(t, consumer, "new", ""), unavailable, "the provider has given up")
	eu.hasNoNote(t, "second") // the administrator's host is no fallback
	consumer.run(t, "kubectl delete ruin second")
	provider.run(t, "kubectl delete rgd ruins")
	contains(t, us.run(t, "kubectl delete configmaps -l 'note in (first, second)'"), "first-", "second-")
}

func TestAProviderThatIsDeletedLeavesNothingOnItsHost(t *testing.T) {
	t.Parallel()
	leaving := bed.NewProvider(t, "leaving")
	must(t, bed.AllowBinding(t.Context(), leaving, testbed.Consumer2))
	ends := api{"End", "{names: [us]}", "default"}
	actorOf(leaving).apply(t, secret("us", toSecond(t))+host("us", "")+ends.blueprint())
	must(t, bed.Bind(t.Context(), testbed.Consumer2, leaving, ends.plural()))
	consumer2.apply(t, ends.instance("end", ""))
	cluster, err := bed.Cluster(t.Context(), leaving)
	must(t, err)

	actorOf(testbed.Admin).run(t, "kubectl delete workspace %s --wait=false", leaving)
	us.await(t, "[]", notes, "end")
	await(t, `"host deleted" cluster="`+cluster, func() string {
		log, err := os.ReadFile(bed.Krop.LogFile())
		must(t, err)
		return string(log)
	})
	consumer2.run(t, "kubectl delete apibinding ends")
}

// It runs before all others, since it is not parallel.
func TestInstancesOnHostsSurviveARestartUnchanged(t *testing.T) {
	calms := api{"Calm", "{names: [us], namespaces: Isolated}", ""}
	calms.offer(t, consumer2)
	consumer2.apply(t, calms.instance("calm", ""))
	const version = "kubectl get calm calm -o jsonpath={.metadata.resourceVersion}"
	consumer2.run(t, "kubectl wait --for=condition=Ready calm/calm")
	before := consumer2.run(t, version)
	bed.Krop.Kill()
	must(t, bed.Krop.Start(context.Background()))
	await(t, created, func() string { return calms.post(t, consumer2, "later", "") })
	us.revertsDrift(t, "later")
	if after := consumer2.run(t, version); after != before {
		t.Errorf("the restart has written the instance: %s", consumer2.run(t, "kubectl get calm calm -o yaml"))
	}
	log, err := os.ReadFile(bed.Krop.LogFile())
	must(t, err)
	if strings.Contains(string(log), second.Krop.BearerToken) {
		t.Error("the log has the token")
	}
}
