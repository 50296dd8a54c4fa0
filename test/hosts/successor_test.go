package hosts

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAHostThatWasGivenUpKeepsItsIdentityWhileInstancesAreOnIt(t *testing.T) {
	t.Parallel()
	const giveUp = "kubectl annotate host heir krop.opendefense.cloud/force-delete=true; kubectl delete host heir"
	first := secret("heir", toSecond(t))
	provider.apply(t, first+host("heir", ""))
	relics := api{"Relic", "{names: [heir]}", "default"}
	relics.offer(t, consumer)
	consumer.apply(t, relics.instance("relic", ""))

	// The same cluster may come back.
	provider.run(t, giveUp)
	provider.apply(t, host("heir", ""))
	provider.run(t, "kubectl wait host/heir --for=condition=Ready --timeout=90s")

	// Another one is not accepted, whether its Secret comes after the Host or before.
	other, err := os.ReadFile(filepath.Join(folder, "eu.kubeconfig"))
	must(t, err)
	identity := eu.run(t, "kubectl get namespace kube-system -o jsonpath={.metadata.uid}")
	provider.run(t, giveUp+"; kubectl delete secret heir")
	provider.apply(t, host("heir", "")+secret("heir", string(other)))
	provider.awaitHost(t, "heir", "IdentityChanged")
	provider.run(t, giveUp)
	provider.fails(t, host("heir", ""), "kubectl apply --server-side -f -", "given up with 1 instance", "set spec.identity to "+identity)
	eu.hasNoNote(t, "relic")

	provider.apply(t, host("heir", "identity: "+identity))
	eu.await(t, "=wanted", notes, "relic")

	// Without instances, the name is free.
	consumer.run(t, "kubectl delete relic relic")
	us.run(t, "kubectl delete configmaps -l note=relic")
	provider.run(t, giveUp)
	provider.apply(t, first+host("heir", ""))
}
