package kind

import (
	"slices"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestAnObjectWithoutASpecIsRejectedIfAnEmptyOneIs(t *testing.T) {
	for _, required := range [][]string{{"color"}, nil} {
		k := newKind(t, definition(t, newGroup(), func(crd *apiextensionsv1.CustomResourceDefinition) {
			spec := root(crd).Properties["spec"]
			spec.Required = required
			root(crd).Properties["spec"] = spec
		}))
		bare := widget(k, "bare", func(object *unstructured.Unstructured) { delete(object.Object, "spec") })
		_, err := newStore(t, k).Main.Create(in(t.Context(), clusterNumber(1), "default"), bare, nil, &metav1.CreateOptions{})
		if (err != nil) != (required != nil) || (err != nil && !slices.Contains(causes(err), "spec.color")) {
			t.Errorf("with the required fields %v: %v", required, err)
		}
	}
}

func TestAStoredObjectWithoutASpecOutlastsARuleThatRequiresOne(t *testing.T) {
	k := newKind(t, definition(t, newGroup(), func(crd *apiextensionsv1.CustomResourceDefinition) {
		spec := root(crd).Properties["spec"]
		spec.XValidations = nil
		root(crd).Properties["spec"], root(crd).Required = spec, []string{"spec"}
	}))
	strategy, ctx := newStore(t, k).Main.UpdateStrategy, in(t.Context(), clusterNumber(1), "default")
	whole := decoded(k, "old", func(object *unstructured.Unstructured) {
		object.SetNamespace("default")
		object.SetResourceVersion("1")
	})
	bare := whole.DeepCopy()
	delete(bare.Object, "spec")
	labelled := bare.DeepCopy()
	labelled.SetLabels(map[string]string{"team": "shop"})
	if errs := strategy.ValidateUpdate(ctx, labelled, bare); len(errs) > 0 {
		t.Errorf("a label: %v", errs)
	}
	if errs := strategy.ValidateUpdate(ctx, bare, whole); len(errs) == 0 {
		t.Error("the spec can be removed")
	}
}
