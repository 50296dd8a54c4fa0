package blueprint

import (
	"encoding/json"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAPlanShowsAProviderNoNameOrValueOfAConsumer(t *testing.T) {
	redact := redactFor(&v1alpha1.ResourceGraphDefinition{Spec: v1alpha1.ResourceGraphDefinitionSpec{Resources: []v1alpha1.Resource{
		{ID: "settings", Template: runtime.RawExtension{Raw: []byte(`{"data": {"tier": "constant", "owner": "${schema.spec.owner}"}}`)}},
	}}})
	withData := func(tier, owner string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		object.SetKind("ConfigMap")
		if err := unstructured.SetNestedStringMap(object.Object, map[string]string{"tier": tier, "owner": owner}, "data"); err != nil {
			t.Fatal(err)
		}
		return object
	}
	for _, target := range []v1alpha1.Target{v1alpha1.TargetConsumer, v1alpha1.TargetHost, v1alpha1.TargetProvider} {
		shown, err := json.Marshal(redact(v1alpha1.ChildChange{
			ID: "settings", Target: target, Namespace: "private", Name: "private", Message: "private",
			Fields: engine.Diff(withData("private", "private-1"), withData("constant", "private-2")),
		}))
		showsPrivate := strings.Contains(string(shown), "private")
		if err != nil || showsPrivate != (target == v1alpha1.TargetProvider) || !strings.Contains(string(shown), "constant") {
			t.Errorf("%s: got %s and %v", target, shown, err)
		}
	}
}

func TestABlueprintStaysInTheNamespacesThatAHostConfinesItTo(t *testing.T) {
	check := hostCheck{program: &engine.Program{}, at: func(v1alpha1.NodeID) *field.Path { return field.NewPath("spec") }}
	for node, want := range map[*engine.Node]int{{Namespace: "apps"}: 0, {Namespace: "other"}: 1, {Isolated: true}: 1} {
		if errs := check.checkNamespaces([]engine.Node{*node}, []string{"apps"}); len(errs) != want {
			t.Errorf("namespace %q: got %v, want %d errors", node.Namespace, errs, want)
		}
	}
}
