package compose_test

import (
	"maps"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

// either has a third child unless both of the others say no.
const either = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec: {value: string}
    status: {said: "${a.data.?say.orValue('')}"}
  resources:
  - id: a
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: CONSUMER}, data: {x: x}}
  - id: b
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: CONSUMER}, data: {x: x}}
  - id: c
    includeWhen: ["${a.data.?say.orValue('') != 'no' || b.data.?say.orValue('') != 'no'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: CONSUMER}}
`

// applyAfterEventOf remembers all children of an earlier result but one, and counts the calls.
func (f *fixture) applyAfterEventOf(name string, earlier *compose.Result) (result *compose.Result, calls int) {
	f.Helper()
	request := f.request()
	request.Remembered = maps.Clone(earlier.Seen)
	maps.DeleteFunc(request.Remembered, func(key v1alpha1.ObjectKey, _ *unstructured.Unstructured) bool { return key.Name == name })
	f.consumerProxy.Seen()
	result, err := f.composer.Apply(f.Context(), request, f.store)
	if err != nil || result.Err != nil {
		f.Fatalf("apply: %v, %+v", err, result)
	}
	return result, len(f.consumerProxy.Seen())
}

func TestAStatusNeedsOnlyTheChildThatHasChanged(t *testing.T) {
	f := newFixture(t, either, map[string]any{})
	written := f.write()
	f.patchChild("a", `{"data":{"say":"yes"}}`)
	result, calls := f.applyAfterEventOf("a", written)
	if said := f.statusField("said"); said != "yes" || calls != 1 || len(result.Seen) != 3 {
		t.Errorf("the status says %v after %d calls, and %d children were seen", said, calls, len(result.Seen))
	}
}

// The event of b is late. With the remembered b, both would say no, which they never did at one time.
func TestNothingIsPrunedForARememberedChild(t *testing.T) {
	f := newFixture(t, either, map[string]any{})
	f.write()
	f.patchChild("b", `{"data":{"say":"no"}}`)
	earlier := f.apply()
	f.patchChild("b", `{"data":{"say":"yes"}}`)
	f.patchChild("a", `{"data":{"say":"no"}}`)
	result, _ := f.applyAfterEventOf("a", earlier)
	if stale := engine.Stale(result.Plan, rows(t, result.Instance)["c"]); len(stale) > 0 {
		t.Errorf("%v would be pruned", stale)
	}
	expectStates(t, result.Instance, map[string]v1alpha1.State{"a": v1alpha1.StateReady, "b": v1alpha1.StateReady, "c": v1alpha1.StateReady})
}

// The event of b is late. With the remembered b, c would be wanted again.
func TestNothingIsCreatedForARememberedChild(t *testing.T) {
	f := newFixture(t, either, map[string]any{})
	f.write()
	earlier := f.apply()
	f.patchChild("a", `{"data":{"say":"no"}}`)
	f.patchChild("b", `{"data":{"say":"no"}}`)
	f.prune()
	f.expectConsumers("a", "b")
	f.applyAfterEventOf("a", earlier)
	f.expectConsumers("a", "b")
}

// The event of b is late. With the remembered b, all would be ready, which they never were at one time.
func TestAnInstanceDoesNotBecomeReadyByARememberedChild(t *testing.T) {
	f := newFixture(t, only(`
  - id: a
    readyWhen: ["${a.data.?say.orValue('') == 'yes'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: CONSUMER}, data: {x: x}}
  - id: b
    readyWhen: ["${b.data.?say.orValue('') != 'no'}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: CONSUMER}, data: {x: x}}
`), map[string]any{})
	earlier := f.write()
	f.patchChild("b", `{"data":{"say":"no"}}`)
	f.patchChild("a", `{"data":{"say":"yes"}}`)
	result, _ := f.applyAfterEventOf("a", earlier)
	expectStates(t, result.Instance, map[string]v1alpha1.State{"a": v1alpha1.StateReady, "b": v1alpha1.StateApplied})
}

func TestAParentGetsNoStatusFromRememberedChildren(t *testing.T) {
	f := newFixture(t, either, map[string]any{})
	nested := f.store.get()
	nested.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
	f.store.put(nested)
	if _, calls := f.applyAfterEventOf("a", f.write()); calls != 3 {
		t.Errorf("%d calls, want one for each child", calls)
	}
}
