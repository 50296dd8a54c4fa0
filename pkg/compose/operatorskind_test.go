package compose_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/engine"
)

func TestWhatAProviderResolvesInATemplatesListStays(t *testing.T) {
	v, first, _ := newVaults(t, "region: north", "gates: [{width: 1, pathRef: {name: a}}]")
	first.manages("")
	afterSetting := func(field, value string) string {
		patch := fmt.Appendf(nil, `[{"op": "add", "path": "/spec/forProvider/gates/0/%s", "value": %s}]`, field, value)
		_, err := v.objects.Patch(t.Context(), first.vault(), types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: "provider"})
		v.succeeds(err)
		v.succeeds(first.loop())
		live, err := v.objects.Get(t.Context(), first.vault(), metav1.GetOptions{})
		v.succeeds(err)
		gates, _, _ := unstructured.NestedSlice(live.Object, "spec", "forProvider", "gates")
		return fmt.Sprint(gates)
	}
	if got := afterSetting("path", `"resolved"`); !strings.Contains(got, "path:resolved") {
		t.Errorf("the reference is lost: %s", got)
	}
	if got := afterSetting("width", "2"); !strings.Contains(got, "width:1") {
		t.Errorf("the drift is left: %s", got)
	}
}

func TestAManagedTemplateCannotNameASecretInAnotherConsumersNamespace(t *testing.T) {
	others := engine.Isolation{Provider: exportKey.Cluster, Consumer: "other"}.Namespace("team")
	_, first, _ := newVaults(t, "defaultTarget: provider", "defaultTarget: host", "region: north", "passwordSecretRef: {name: a, key: b, namespace: "+others+"}")
	if err := first.submit(); !strings.Contains(fmt.Sprint(err), "in use by another consumer") {
		t.Errorf("got %v", err)
	}
}
