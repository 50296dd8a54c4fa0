// Package defaultinstance has what server and commands must read alike of spec.defaultInstance.
package defaultinstance

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Of returns the instance that each workspace gets, without the schema's defaults; nil if the program has none.
func Of(program *engine.Program) *unstructured.Unstructured {
	if program.DefaultInstance == "" {
		return nil
	}
	defined := program.CRD.Spec
	instance := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{}}}
	instance.SetGroupVersionKind(schema.GroupVersionKind{Group: defined.Group, Version: defined.Versions[0].Name, Kind: defined.Names.Kind})
	instance.SetName(program.DefaultInstance)
	v1alpha1.Annotate(instance, v1alpha1.AnnotationDefaultInstance, "true")
	return instance
}

// WasCreatedByKrop says whether an instance has the mark of Of.
func WasCreatedByKrop(instance metav1.Object) bool {
	return instance.GetAnnotations()[v1alpha1.AnnotationDefaultInstance] == "true"
}

// Schema fills in the defaults of an instance, and validates it. A kind.Kind is one.
type Schema interface {
	Normalize(ctx context.Context, object, old *unstructured.Unstructured) field.ErrorList
}

// Check rejects a program whose default instance its own schema would reject.
func Check(ctx context.Context, program *engine.Program, of Schema) field.ErrorList {
	instance := Of(program)
	if instance == nil {
		return nil
	}
	instance.SetAnnotations(nil)
	if errs := of.Normalize(ctx, instance, nil); len(errs) > 0 {
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "defaultInstance"),
			"an instance with an empty spec must be valid, so give its fields defaults: "+engine.Truncated(errs.ToAggregate().Error()))}
	}
	return nil
}
