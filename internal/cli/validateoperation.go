package cli

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

func isOperation(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind() == v1alpha1.GroupVersion.WithKind("Operation")
}

// checkOperation makes the server's checks but those of Functions, kinds and rights. It uses the blueprint if that is among the inputs.
func (in *inputs) checkOperation(d *document) []problem {
	crd, err := manifests.Definition(manifests.OperationCRD)
	if err != nil {
		return []problem{d.problem("", err.Error())}
	}
	of, err := kind.New(crd)
	if err != nil {
		return []problem{d.problem("", err.Error())}
	}
	object, errs := admit(of, d.Object, budget.BlueprintBytes)
	if len(errs) > 0 {
		return d.problems(errs)
	}
	op, err := v1alpha1.Decode[v1alpha1.Operation](object)
	if err != nil {
		return []problem{d.problem("spec", err.Error())}
	}
	parsed, errs := operationspec.Compile(op, budget.Limits{})
	if op.Spec.For == nil {
		return d.problems(errs)
	}
	named := slices.IndexFunc(in.blueprints, func(b *blueprint) bool { return b.name() == op.Spec.For.Blueprint })
	if named < 0 {
		return append(d.problems(errs), d.warning("spec.for.blueprint",
			fmt.Sprintf("no blueprint here is named %q, so the fields of its instances are not checked", op.Spec.For.Blueprint)))
	}
	if program := in.blueprints[named].program; program != nil {
		errs = slices.Concat(errs, operationspec.CheckAgainst(program, op, parsed), operationspec.CheckWhen(program, op, parsed))
	}
	return d.problems(errs)
}
