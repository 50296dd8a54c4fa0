package cli

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

func isOperation(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind() == v1alpha1.GroupVersion.WithKind("Operation")
}

// checkOperation compares an Operation with the schema of its kind. The server checks its schedule, expressions and rights.
func checkOperation(d *document) []problem {
	crd, err := manifests.Definition(manifests.OperationCRD)
	if err != nil {
		return []problem{d.problem("", err.Error())}
	}
	of, err := kind.New(crd)
	if err != nil {
		return []problem{d.problem("", err.Error())}
	}
	_, errs := admit(of, d.Object, budget.BlueprintBytes)
	return d.problems(errs)
}
