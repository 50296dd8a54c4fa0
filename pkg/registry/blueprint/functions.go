package blueprint

import (
	"context"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Functions knows the Functions of providers.
type Functions interface {
	// Exists is false for a Function that is being deleted.
	Exists(ctx context.Context, key v1alpha1.FunctionKey) (bool, error)
	// Names lists the Functions of a workspace.
	Names(ctx context.Context, cluster logicalcluster.Name) ([]string, error)
}

// maxNamedFunctions is how many Functions a message lists.
const maxNamedFunctions = 10

// checkFunctions rejects steps that name a missing Function. Compiling doesn't look, so that stored revisions load without them.
func (w *write) checkFunctions(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	if w.Functions == nil || blueprint.Spec.Pipeline == nil {
		return nil
	}
	var errs field.ErrorList
	steps := blueprint.Spec.Pipeline.Steps
	for i, step := range steps[:min(len(steps), w.Compiler.Limits.Of(budget.PipelineSteps))] { // the compiler rejects more
		if blueprint.Spec.Pipeline.Composite != nil && step.Function == v1alpha1.FunctionAutoReady {
			continue
		}
		if len(validation.IsDNS1123Subdomain(step.Function)) == 0 {
			exists, err := w.Functions.Exists(ctx, v1alpha1.FunctionKey{Cluster: w.key.Cluster, Name: step.Function})
			if err != nil {
				return registry.Unavailable("the Functions of the workspace can't be read now", err)
			} else if exists {
				continue
			}
		}
		at := field.NewPath("spec", "pipeline", "steps").Index(i).Child("function")
		errs = append(errs, field.Invalid(at, step.Function, "this workspace has no such Function"+w.existingFunctions(ctx)))
	}
	if len(errs) > 0 {
		return invalid(w.key.Name, errs)
	}
	return nil
}

// existingFunctions ends a message about a missing Function; empty if there is no other, or if that isn't known.
func (w *write) existingFunctions(ctx context.Context) string {
	names, err := w.Functions.Names(ctx, w.key.Cluster)
	if err != nil || len(names) == 0 {
		return ""
	}
	if len(names) > maxNamedFunctions {
		names = append(names[:maxNamedFunctions], "…")
	}
	return "; it has " + strings.Join(names, ", ")
}
