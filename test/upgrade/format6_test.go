package upgrade

import (
	"fmt"
	"os"
	"strings"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// fillFormat6 stores what the earlier formats lack. Each Vault has a generated password and a reserved Secret. One is held after a
// restore, one has lost its data, and one is on its way to another Host. A Sign has the identity of a composite.
func fillFormat6(s shell) {
	s.t.Helper()
	us := s.bed.NewConsumer(s.t, "us") // its workspace stands in for a cluster
	s.run(testbed.Provider, fmt.Sprintf("testdata/hosts.sh us=%q", s.bed.Kubeconfig(us)))
	must(s.t, s.bed.OfferFile(s.t.Context(), testbed.Provider, "testdata/vaults.yaml", testbed.Consumer))
	s.run(testbed.Consumer, "krop create vault held; krop create vault emptied; krop create vault moving --set open=false; krop create sign gate")
	s.run(testbed.Provider, "for name in held emptied moving; do kubectl create secret generic $name-key; done") // as an operator would
	s.run(testbed.Consumer, "kubectl wait --for=condition=Ready --timeout=60s vault/held vault/emptied sign/gate")
	s.restoreAfter(`kubectl patch vault/held --type=merge --patch='{"spec":{"rotation":1}}'`)
	s.await(testbed.Consumer, "kubectl get vault/held"+reasonOf("Stalled"), "Held")
	s.run(testbed.Consumer, "kubectl delete configmap/emptied-content; kubectl wait --for=condition=DataRecreated --timeout=60s vault/emptied")
	s.run(testbed.Provider, "krop move rgd/vaults root:consumer/default/moving --to us --timeout=0")
	s.await(testbed.Consumer, "kubectl get vault/moving -o jsonpath={.status.composition.move.from}", "eu")
}

func reasonOf(condition string) string {
	return fmt.Sprintf(` -o jsonpath='{.status.conditions[?(@.type==%q)].reason}'`, condition)
}

// restoreAfter has krop forget a script of the consumer.
func (s shell) restoreAfter(script string) {
	s.t.Helper()
	data := s.bed.DataDir("krop")
	arguments := fmt.Sprintf("%q/krop.db --data-dir=%q", s.t.TempDir(), data)
	s.run(testbed.Admin, "krop backup "+arguments)
	s.run(testbed.Consumer, script)
	must(s.t, s.bed.Krop.Stop())
	must(s.t, os.RemoveAll(data))
	s.run(testbed.Admin, "krop restore "+arguments)
	must(s.t, s.bed.Krop.Start(s.t.Context()))
}

// awaitOnlyTheHold is settled for the data of fillFormat6.
func awaitOnlyTheHold(s shell) {
	s.t.Helper()
	counts := "3 1 2"
	if s.isUpgraded { // the emptied vault is no longer Ready
		counts = "3 1 3"
	}
	s.await(testbed.Provider, "kubectl get rgd vaults signs -o jsonpath='{.items[*].status.instances} {.items[*].status.notReady.count}'", counts)
	eventually(s.t, func() error {
		report, err := s.bed.Check(s.t.Context())
		if err != nil {
			return err
		}
		return poll.Want(len(report.Differences) == 1 && report.Differences[0].Problem == check.Held, report.String())
	})
}

// expectEmptiedVault asks the new krop check while the release still runs, and updates what was stored to what that announces.
func expectEmptiedVault(s shell, stored objects) {
	s.t.Helper()
	emptied := stored["consumer/vaults/emptied"]
	if emptied == nil {
		return
	}
	report, err := s.bed.Check(s.t.Context())
	if err != nil || len(report.Unfit) != 1 || !strings.HasSuffix(report.Unfit[0].Object, "emptied") {
		s.t.Errorf("krop check does not name just the emptied vault: %v, %v", report, err)
	}
	for _, condition := range emptied.Object["status"].(values)["conditions"].([]any) {
		if condition := condition.(values); condition["type"] == v1alpha1.ConditionReady {
			condition["status"], condition["reason"] = "False", v1alpha1.ReasonRecreated
		}
	}
	delete(emptied.Object["status"].(values), "blockedBy")
	delete(stored["provider/resourcegraphdefinitions/vaults"].Object["status"].(values), "notReady")
}

// format6Holds ends each state of fillFormat6 in the documented way. No password may change.
func format6Holds(s shell) {
	s.t.Helper()
	const passwords = "kubectl get secret {held,emptied,moving}-login -o jsonpath='{.items[*].data.password}'"
	before := s.run(testbed.Consumer, passwords)

	must(s.t, s.bed.Bind(s.t.Context(), testbed.Consumer2, testbed.Provider, "vaults"))
	if output, code := s.try(testbed.Consumer2, "krop create vault emptied"); code == 0 || !strings.Contains(output, "another consumer") {
		s.t.Errorf("a second consumer of a reserved Secret: %s, want a rejection", output)
	}
	s.await(testbed.Consumer, "kubectl get vault/held"+reasonOf("Stalled"), "Held")
	s.run(testbed.Consumer, `
		kubectl patch vault/held --type=merge --patch='{"spec":{"rotation":1}}'
		kubectl patch vault/moving --type=merge --patch='{"spec":{"open":true}}'
		consent=$(krop why vault/emptied | grep -o 'krop.opendefense.cloud/acknowledge-data-loss=[a-z0-9]*')
		kubectl annotate vault/emptied "$consent"
		kubectl wait --for=condition=Ready --timeout=60s vaults --all`)
	const unfinished = `<{..composition.hold}{..composition.move}{..lostUID}>`
	s.await(testbed.Consumer, "kubectl get vaults -o jsonpath='"+unfinished+"'", "<>")
	if after := s.run(testbed.Consumer, passwords); after != before || len(strings.Fields(after)) != 3 {
		s.t.Errorf("the three passwords were %s, and are %s", before, after)
	}
}
