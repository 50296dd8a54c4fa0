package engine

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file has what server and commands must read alike of spec.defaultInstance.

// DefaultInstanceOf returns the instance that each workspace gets, without the schema's defaults; nil if the program has none.
func DefaultInstanceOf(program *Program) *unstructured.Unstructured {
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

// WasCreatedByKrop says whether an instance has the mark of DefaultInstanceOf.
func WasCreatedByKrop(instance metav1.Object) bool {
	return instance.GetAnnotations()[v1alpha1.AnnotationDefaultInstance] == "true"
}

// InstanceSchema fills in the defaults of an instance, and validates it. A kind.Kind is one.
type InstanceSchema interface {
	Normalize(ctx context.Context, object, old *unstructured.Unstructured) field.ErrorList
}

// CheckDefaultInstance rejects a program whose default instance its own schema would reject.
func CheckDefaultInstance(ctx context.Context, program *Program, of InstanceSchema) field.ErrorList {
	instance := DefaultInstanceOf(program)
	if instance == nil {
		return nil
	}
	instance.SetAnnotations(nil)
	if errs := of.Normalize(ctx, instance, nil); len(errs) > 0 {
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "defaultInstance"),
			"an instance with an empty spec must be valid, so give its fields defaults: "+Truncated(errs.ToAggregate().Error()))}
	}
	return nil
}
