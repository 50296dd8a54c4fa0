package integration

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// TestSkippedInstancesReturnInSteps has a revision that needs a claim, and then names that the consumer has taken.
func TestSkippedInstancesReturnInSteps(t *testing.T) {
	t.Parallel()
	o := newOffering(t, "Pontoon", "pontoons", newUser(t, "ferrymen"))
	o.fill(t, 2)
	names := o.with(t, 1)
	areKeptBy := func(reason string) {
		t.Helper()
		_, err := bed.Kubectl(o.consumer.user).Run(t.Context(), "wait", "pontoons", "--all", "--all-namespaces",
			`--for=jsonpath={.status.conditions[?(@.type=="Progressing")].reason}=`+reason)
		must(t, err)
		if state := o.reaches(t, 2, v1alpha1.RolloutComplete); !state.Untried || state.CompletedRevision != 1 {
			t.Fatalf("the revision is trusted: %+v", state)
		}
	}
	for _, name := range names {
		_, err := bed.Kubectl(o.consumer.user).Run(t.Context(), "create", "configmap", name, "--namespace", namespace)
		must(t, err)
	}
	const add = `{"op": "add", "path": "/spec/resources/-", "value": {"id": %q, "template": {"apiVersion": "v1", "kind": %q, "metadata": {"name": "${schema.metadata.name}"}}}}`
	edit := fmt.Sprintf("["+add+","+add+`, {"op": "remove", "path": "/spec/rollout"}, {"op": "add", "path": "/spec/resources/0/readyWhen/-", "value": %q}]`,
		"account", "ServiceAccount", "extra", "ConfigMap", approved)
	_, err := bed.Kubectl(o.provider.user).Run(t.Context(), "patch", "rgd/pontoons", "--type=json", "--patch", edit)
	must(t, err)
	areKeptBy(v1alpha1.ReasonClaimNotAccepted)

	must(t, bindOfferings(t.Context(), o.consumer.user, "pontoons"))
	areKeptBy(v1alpha1.ReasonRevisionRejected)

	for _, name := range names {
		must(t, o.consumer.in(configMaps).Delete(t.Context(), name, metav1.DeleteOptions{}))
		o.consumer.patch(configMaps, name+"-config", `{"data":{"text":"drift"}}`) // causes a pass before the resync
	}
	o.waitsWith(t, 2, 1)
	o.approve(t, names...)
	o.follows(t, map[string]int64{names[0]: 2, names[1]: 2})
}
