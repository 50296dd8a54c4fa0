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
