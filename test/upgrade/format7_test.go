package upgrade

import (
	"strings"

	"go.opendefense.cloud/krop/test/testbed"
)

// mailboxStates are sorted, since a rollout may begin with either instance.
const mailboxStates = `kubectl get mailboxes -o jsonpath='{range .items[*]}{.status.state}{"\n"}{end}' | sort | xargs`

// fillFormat7 stores what the earlier formats lack. Mailboxes take a field from a kind, reserve its value, and declare their own state.
// One has borrowed a child, and has a value in a field that a rollback has kept. A rollout waits for the first of them to stay ready.
func fillFormat7(s shell) {
	s.t.Helper()
	s.run(testbed.Host, "kubectl create configmap front-plate")
	s.run(testbed.Provider, "kubectl apply -f testdata/queues.yaml")
	kubectl(s.t, s.bed, testbed.Provider, "apply", "-f", "testdata/mailboxes.yaml")
	s.run(testbed.Provider, `
		krop rollout status rgd/mailboxes
		kubectl patch rgd/mailboxes --type=merge --patch='{"spec":{"schema":{"spec":{"note":"string"}}}}'
		krop rollout status rgd/mailboxes
		krop rollback rgd/mailboxes
		krop rollout status rgd/mailboxes`)
	must(s.t, s.bed.Bind(s.t.Context(), testbed.Consumer, testbed.Provider, "mailboxes"))
	s.run(testbed.Consumer, "krop create mailbox front --set address=one --set note=kept --wait; krop create mailbox back --set address=two --wait")
	s.run(testbed.Provider, `kubectl patch rgd/mailboxes --type=json --patch='[
		{"op": "add", "path": "/spec/rollout", "value": {"minReadySeconds": 3600}},
		{"op": "replace", "path": "/spec/resources/0/template/spec/tier", "value": "fast"}]'`)
}

// awaitTheWaitingRollout is settled for the data of fillFormat7.
func awaitTheWaitingRollout(s shell) {
	s.t.Helper()
	s.await(testbed.Provider, "kubectl get rgd/mailboxes -o jsonpath='<{.status.instances} {.status.rollout.instances[*].ready}>'", "<2 1 1>")
	s.await(testbed.Consumer, "kubectl get mailboxes -o jsonpath='<{..stability.ready} {..borrowed}>'", "<true true>")
}

// format7Holds shows that each state of fillFormat7 still has its effect.
func format7Holds(s shell) {
	s.t.Helper()
	must(s.t, s.bed.Bind(s.t.Context(), testbed.Consumer2, testbed.Provider, "mailboxes"))
	if output, code := s.try(testbed.Consumer2, "krop create mailbox side --set address=one"); code == 0 || !strings.Contains(output, "another consumer") {
		s.t.Errorf("a second consumer of a reserved value: %s, want a rejection", output)
	}
	s.await(testbed.Consumer, mailboxStates, "fast slow")
	s.run(testbed.Provider, `kubectl patch rgd/mailboxes --type=merge --patch='{"spec":{"rollout":{"minReadySeconds":0}}}'`)
	s.await(testbed.Consumer, mailboxStates, "fast fast")
	s.await(testbed.Consumer, "kubectl get mailbox/front -o jsonpath={.spec.note}", "kept")
	leakBlocksOnlyNewOrders(s)
	s.run(testbed.Consumer, "kubectl delete mailboxes --all --timeout=60s")
	if left := s.run(testbed.Host, "kubectl get configmap front-plate back-plate --ignore-not-found -o name"); left != "configmap/front-plate" {
		s.t.Errorf("%q is left, want only the borrowed child", left)
	}
}

// leakBlocksOnlyNewOrders has the Mailboxes' blueprint, by which a consumer chooses the name of what is adopted.
func leakBlocksOnlyNewOrders(s shell) {
	s.t.Helper()
	const order, condition = "krop create mailbox side --set address=three --dry-run=server", `kubectl get rgd/mailboxes -o jsonpath='<{.status.conditions[?(@.type=="AcceptsOrders")].status}>'`
	patch := func(operation string) string {
		return "kubectl patch rgd/mailboxes --type=json --patch='[" + operation + "]'"
	}
	s.await(testbed.Provider, condition, "<False>")
	report, err := s.bed.Check(s.t.Context(), "--wait=0")
	if report == nil || !strings.Contains(report.String(), "takes no new instances: spec.resources[1].template.metadata.name") {
		s.t.Errorf("krop check: %v, %v", report, err)
	}
	s.wantRejection(testbed.Consumer2, order, "takes no new instances")
	s.run(testbed.Consumer, `kubectl patch mailbox/back --type=merge --patch='{"spec":{"note":"edited"}}'`)

	s.wantRejection(testbed.Provider, patch(`{"op": "replace", "path": "/spec/resources/1/template/metadata/namespace", "value": "${schema.metadata.namespace}"}`), "consumers choose this namespace")
	s.run(testbed.Provider, patch(`{"op": "add", "path": "/spec/resources/1/template/data/repaired", "value": "urgently"}`))
	s.run(testbed.Provider, patch(`{"op": "add", "path": "/spec/resources/1/shared", "value": true}`)+"; krop rollout status rgd/mailboxes")
	s.await(testbed.Provider, condition, "<>")
	s.run(testbed.Consumer2, order)
	s.run(testbed.Provider, "krop rollback rgd/mailboxes")
	s.await(testbed.Provider, condition, "<False>")
}
