package blueprint

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// defaultInstances creates the instances of spec.defaultInstance. pkg/controllers/defaultinstances implements it.
type defaultInstances interface {
	// Follow returns the blueprint's condition, without a type if there is to be none. If it is not known, the stored one stays.
	Follow(blueprint *v1alpha1.ResourceGraphDefinition) (_ metav1.Condition, isKnown bool)
}

func checkDefaultInstance(ctx context.Context, program *engine.Program) error {
	if program.DefaultInstance == "" {
		return nil
	}
	of, err := kind.Of(program)
	if err != nil {
		return err
	}
	if errs := engine.CheckDefaultInstance(ctx, program, of); len(errs) > 0 {
		return invalid(program.Blueprint, errs)
	}
	return nil
}

func (r *Reconciler) setDefaultInstances(blueprint *v1alpha1.ResourceGraphDefinition) (changed bool) {
	if r.DefaultInstances == nil {
		return false
	}
	condition, isKnown := r.DefaultInstances.Follow(blueprint)
	switch {
	case !isKnown:
		return false
	case condition.Type == "":
		return meta.RemoveStatusCondition(&blueprint.Status.Conditions, v1alpha1.ConditionDefaultInstancesCreated)
	default:
		condition.ObservedGeneration = blueprint.Generation
		return meta.SetStatusCondition(&blueprint.Status.Conditions, condition)
	}
}
