package crossplane_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/migrate/crossplane"
)

func TestEachImageOfAStepGetsAFunctionOfItsOwn(t *testing.T) {
	first, second := "example.org/team/function-kcl@sha256:"+strings.Repeat("a", 64), "example.org/team/function-kcl@sha256:"+strings.Repeat("b", 64)
	steps := "pipeline: [{step: one, function: '" + first + "'}, {step: two, function: '" + second + "'}]"
	spec := compiledOnHost(t, readApp(t, "", "deletionPolicy: Pipeline, "+steps), "beforeDeletion", "--produces", "--produces")
	objects := []*unstructured.Unstructured{parse[*unstructured.Unstructured](t, "{apiVersion: apiextensions.crossplane.io/v1, kind: Composition, spec: {"+steps+"}}")}
	for i, want := range []string{first, second} {
		if name := spec.Pipeline.Steps[i].Function; crossplane.ImageOf(name, objects) != want {
			t.Errorf("step %d calls %s, which is %s", i, name, crossplane.ImageOf(name, objects))
		}
	}
}
