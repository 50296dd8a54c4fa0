package compose_test

import (
	"fmt"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAWorkloadWithoutPodsSaysSo(t *testing.T) {
	const deployment = `
  - id: %[1]s
    %[3]s
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: %[1]s}
      spec:
        replicas: %[2]d
        selector: {matchLabels: {app: %[1]s}}
        template: {metadata: {labels: {app: %[1]s}}, spec: {containers: [{name: main, image: main}]}}`
	const blueprint = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  resources:`
	other := fmt.Sprintf(deployment, "other", 1, "")
	for name, c := range map[string]struct{ resources, want string }{
		"by an autoscaler":        {fmt.Sprintf(deployment, "web", 0, "externalFields: [spec.replicas]") + other, v1alpha1.ReasonScaledToZero},
		"all are turned off":      {fmt.Sprintf(deployment, "web", 0, ""), v1alpha1.ReasonScaledToZero},
		"only this is turned off": {fmt.Sprintf(deployment, "web", 0, "") + other, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, blueprint+c.resources, map[string]any{"name": "a"})
			f.write()
			f.patchChild("web", `{"status":{"observedGeneration":1,"conditions":[{"type":"Available","status":"True"},
				{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`, "status")
			f.reconcile()
			if row := rows(t, f.store.get())["web"][0]; row.State != v1alpha1.StateReady || row.Reason != c.want {
				t.Errorf("the row is %+v", row)
			}
		})
	}
}
