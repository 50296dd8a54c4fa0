package compose_test

import (
	"net/http"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const textAndParts = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec: {text: string, parts: "[]string"}
    status:
      text: ${near.data.text}
  resources:
  - id: far
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: far, namespace: PROVIDER}, data: {text: "${schema.spec.text}"}}
  - id: near
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: near}, data: {text: "${schema.spec.text}"}}
  - id: parts
    forEach: [{part: "${schema.spec.parts}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "part-${part}"}}
`

func TestAnUpdateLeavesFieldsOfOthersAlone(t *testing.T) {
	f := newFixture(t, textAndParts, map[string]any{"text": "before", "parts": []any{}})
	f.write()
	theirs := []byte(`{"data":{"token":"theirs"},"metadata":{"annotations":{"example.org/note":"theirs"}}}`)
	for _, node := range []string{"far", "near"} {
		child := f.child(node)
		if _, err := f.client.CoreV1().ConfigMaps(child.Namespace).Patch(t.Context(), child.Name, types.MergePatchType, theirs, metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	f.change(map[string]any{"text": "after"})
	f.write()
	for _, node := range []string{"far", "near"} {
		if child := f.child(node); child.Data["text"] != "after" || child.Data["token"] != "theirs" || child.Annotations["example.org/note"] != "theirs" {
			t.Errorf("%s has the data %v and the annotations %v", node, child.Data, child.Annotations)
		}
	}
}

func TestARefusedUpdateChangesNoChild(t *testing.T) {
	f := newFixture(t, textAndParts, map[string]any{"text": "before", "parts": []any{}})
	f.write()
	f.change(map[string]any{"text": "after", "parts": []any{"Not A Name"}})
	if status := f.refused(); status.Code != http.StatusUnprocessableEntity || status.Reason != metav1.StatusReasonInvalid {
		t.Errorf("got %d %q, want 422 for the name of a part", status.Code, status.Message)
	}
	for _, node := range []string{"far", "near"} {
		if got := f.child(node).Data["text"]; got != "before" {
			t.Errorf("%s says %q", node, got)
		}
	}
}

func TestADryRunHasTheStatusThatItsChildrenWouldGive(t *testing.T) {
	f := newFixture(t, textAndParts, map[string]any{"text": "hello", "parts": []any{}})
	request := f.request()
	request.DryRun = true
	result, err := f.composer.Preflight(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	if got, _, _ := unstructured.NestedString(result.Instance.Object, "status", "text"); got != "hello" {
		t.Errorf("status.text is %q", got)
	}
	if far := rows(t, result.Instance)["far"]; !slices.ContainsFunc(far, func(row v1alpha1.ComposedResource) bool { return row.State == v1alpha1.StateReady }) {
		t.Errorf("the provider's child would be %+v", far)
	}
	f.nothingWritten()
}
