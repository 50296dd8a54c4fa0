package compose_test

import (
	"strings"
	"testing"
)

const namedStore = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string, image: string}}
  resources:
  - id: store
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: "${schema.spec.name}"}
      spec:
        selector: {matchLabels: {app: store}}
        template: {metadata: {labels: {app: store}}, spec: {containers: [{name: a, image: "${schema.spec.image}"}]}}
`

func TestANewStatefulSetNeedsANameThatItsPodsCanHave(t *testing.T) {
	f := newFixture(t, namedStore, map[string]any{"name": strings.Repeat("a", 55), "image": "a"})
	if err := f.update(nil); err == nil || !strings.Contains(err.Error(), "no more than 52 characters") || !strings.Contains(err.Error(), "by 3") {
		t.Errorf("got %v", err)
	}
	f.succeeds(f.update(map[string]any{"name": strings.Repeat("a", 52)}))
}

func TestAStatefulSetWithALongNameStaysWritable(t *testing.T) {
	f := newFixture(t, namedStore, map[string]any{"name": strings.Repeat("a", 53), "image": "a"})
	f.reconcile()
	f.succeeds(f.update(map[string]any{"image": "b"}))
}
