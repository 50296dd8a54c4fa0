package cli

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAnObservedObjectGoesToTheResourceThatTakesItsKey(t *testing.T) {
	secret := schema.GroupVersionKind{Version: "v1", Kind: "Secret"}
	program := &engine.Program{
		Nodes:    []engine.Node{{ID: "logins", Target: v1alpha1.TargetConsumer}, {ID: "others", Target: v1alpha1.TargetHost}},
		Pipeline: &engine.Pipeline{Routes: []engine.Route{{Node: "logins", GVK: secret, Keys: []string{"login-*"}}, {Node: "others", GVK: secret}}},
	}
	for key, want := range map[string]string{"login-admin": "logins", "token": "others"} {
		object := &unstructured.Unstructured{}
		object.SetGroupVersionKind(secret)
		object.SetAnnotations(map[string]string{v1alpha1.AnnotationProducedKey: key})
		var got string
		for _, child := range observeProduced(program, &unstructured.Unstructured{}, givenOf([]*unstructured.Unstructured{object}), objectSet{}) {
			got += child.GetLabels()[v1alpha1.LabelNode]
		}
		if got != want {
			t.Errorf("%s goes to %q, want %q", key, got, want)
		}
	}
}
