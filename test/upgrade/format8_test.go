package upgrade

import (
	"strings"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	lastSteps = "kubectl get ledgers -o jsonpath='<{.items[*].status.composition.beforeDeletion.phase}>'"
	leftNames = "kubectl get orphans -o jsonpath='<{.items[*].spec.name.value}>'"
	// feedReferences has one namespace that format 8 has rewritten, and one that it has passed on. Format 9 rewrites both.
	feedReferences = "kubectl get queues --all-namespaces -o jsonpath='{.items[*].spec.secretRef.namespace} {.items[*].spec.login.namespace}'"
)

// fillFormat8 stores what the earlier formats lack, and needs the Queues of fillFormat7. A default instance lacks an optional object.
// A Feed refers to an isolated namespace. The last steps of three Ledgers are pending, running and failed, and one Ledger has left
// a name of data. The deletion of their blueprint waits for them.
func fillFormat8(s shell) {
	s.t.Helper()
	s.run(testbed.Host, "kubectl apply -f testdata/queues.yaml; krop manifests workloads | kubectl apply -f -")
	kubectl(s.t, s.bed, testbed.Provider, "apply", "-f", "testdata/lobbies.yaml", "-f", "testdata/ledgers.yaml", "-f", "testdata/feeds.yaml")
	for _, plural := range []string{"lobbies", "ledgers", "feeds"} {
		must(s.t, s.bed.Bind(s.t.Context(), testbed.Consumer, testbed.Provider, plural))
	}
	s.run(testbed.Consumer, `
		krop create feed news --set secretRef.name=key --set secretRef.namespace=default --set login.secretName=key --set login.namespace=shared --wait
		for name in pending running failed; do krop create ledger $name --set address=$name --wait; done
		kubectl patch ledger/pending --type=merge --patch='{"spec":{"address":"renamed"}}'
		kubectl delete ledger running failed --wait=false`)
	s.await(testbed.Consumer, lastSteps, "<Running Pending Running>")
	s.await(testbed.Provider, "kubectl delete configmap -l dump=failed", "deleted")
	s.run(testbed.Provider, `
		kubectl annotate rgd/ledgers krop.opendefense.cloud/wait-for-others=true
		kubectl delete rgd/ledgers --wait=false`)
}

// awaitTheLastSteps is settled for the data of fillFormat8.
func awaitTheLastSteps(s shell) {
	s.t.Helper()
	s.await(testbed.Consumer, lastSteps, "<Pending Running>")
	s.await(testbed.Provider, leftNames, "<pending>")
	s.await(testbed.Provider, "kubectl get orphans -o jsonpath='{.items[*].spec.message}'", "dump")
	s.await(testbed.Consumer, "kubectl get lobby/default -o jsonpath={.status.state}", "ACTIVE")
	s.await(testbed.Provider, "kubectl get rgd lobbies ledgers feeds -o jsonpath='<{.items[*].status.instances}>'", "<1 2 1>")
}

// format8Holds shows that each state of fillFormat8 still has its effect.
func format8Holds(s shell) {
	s.t.Helper()
	s.run(testbed.Provider, "kubectl annotate rgd/ledgers krop.opendefense.cloud/wait-for-others-")
	s.await(testbed.Provider, "kubectl get rgd/ledgers -o jsonpath='<{.metadata.deletionTimestamp}>'", "<>")
	defaultInstanceHolds(s)
	referencesHold(s)
	namesOfDataHold(s)
	lastStepsHold(s)
}

func defaultInstanceHolds(s shell) {
	s.t.Helper()
	s.wantRejection(testbed.Consumer, "kubectl delete lobby/default", "It goes with the APIBinding")
	s.run(testbed.Consumer, "kubectl create configmap motto --from-literal=text=welcome")
	s.await(testbed.Consumer, "kubectl get configmap/banner -o jsonpath={.data.text}", "welcome")
}

func referencesHold(s shell) {
	s.t.Helper()
	want := s.run(testbed.Host, feedReferences)
	if own := s.run(testbed.Host, "kubectl get queues --all-namespaces -o jsonpath={.items[*].metadata.namespace}"); !strings.HasPrefix(want, own+" ") {
		s.t.Errorf("the child in %s refers to the namespaces %q", own, want)
	}
	s.run(testbed.Consumer, `kubectl patch feed/news --type=merge --patch='{"spec":{"tier":"fast"}}'`)
	s.await(testbed.Host, "kubectl get queues --all-namespaces -o jsonpath={.items[*].spec.tier}", "fast")
	if got := s.run(testbed.Host, feedReferences); got != want {
		s.t.Errorf("after an edit of another field, the child refers to the namespaces %q, want %q", got, want)
	}
}

func namesOfDataHold(s shell) {
	s.t.Helper()
	s.wantRejection(testbed.Consumer, "krop create ledger second --set address=renamed", "another instance")
	must(s.t, s.bed.Bind(s.t.Context(), testbed.Consumer2, testbed.Provider, "ledgers"))
	const order = "krop create ledger stranger --set address=pending"
	s.wantRejection(testbed.Consumer2, order, "whose data may still exist")
	s.run(testbed.Provider, `krop orphans delete "$(kubectl get orphans -o jsonpath='{.items[?(@.spec.cause=="DataLeft")].metadata.name}')"`)
	s.await(testbed.Consumer2, order, "created")
}

// lastStepsHold lets two steps succeed: the one that the release has begun, and the one that was pending.
func lastStepsHold(s shell) {
	s.t.Helper()
	const books = `echo "<$(kubectl get queues -l 'book in (pending, running, failed)' -o jsonpath='{range .items[*]}{.spec.address}{"\n"}{end}' | sort | xargs)>"`
	s.run(testbed.Consumer, "kubectl delete ledger/pending --wait=false")
	s.await(testbed.Provider, "kubectl get configmaps -l dump=pending -o jsonpath={.items[*].data.address}", "renamed")
	s.await(testbed.Provider, books, "<failed renamed running>")
	s.run(testbed.Provider, `kubectl patch $(kubectl get configmaps -l dump -o name) --patch='{"data":{"saved":"true"}}'`)
	s.await(testbed.Consumer, lastSteps, "<>")
	s.await(testbed.Provider, books, "<failed>")
	if dumps := s.run(testbed.Provider, "kubectl get configmaps -l dump -o name"); len(strings.Fields(dumps)) != 2 {
		s.t.Errorf("the dumps are %q, want one of each Ledger whose step has succeeded", dumps)
	}
}
