package compose_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// indirect has data that depends on an object that it reads, through another child.
const indirect = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: mode
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: mode}}
  - id: base
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: base}, data: {mode: "${mode.data.theirs}", size: "${schema.spec.size}"}}
  - id: data
    holdsData: true
    includeWhen: ["${base.data.mode == '1' && base.data.size != 'none'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: data}}
`

func TestAnUpdateOnlyDeletesTheDataThatItDropsItself(t *testing.T) {
	for _, c := range []struct {
		mode, size string
		want       v1alpha1.State
	}{{"1", "none", v1alpha1.StateIgnored}, {"0", "2", v1alpha1.StateOrphaned}} {
		f := newFixture(t, indirect, map[string]any{"size": "1"})
		mode := f.create(f.consumerNamespace, "mode")
		f.write()
		mode.Data["theirs"] = c.mode
		if _, err := f.client.CoreV1().ConfigMaps(mode.Namespace).Update(t.Context(), mode, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		before := f.store.get()
		f.change(map[string]any{"size": c.size})
		request := f.request()
		request.Before = before
		admitted, err := f.composer.Preflight(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		f.store.put(admitted.Instance)
		f.settle()
		expectStates(t, f.store.get(), map[string]v1alpha1.State{"base": v1alpha1.StateReady, "data": c.want})
	}
}
