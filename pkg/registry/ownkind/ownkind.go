// Package ownkind has what the storages and controllers of krop's own kinds share. It knows none of these kinds.
package ownkind

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage/names"
)

// Decode converts an object to its Go type.
func Decode[T any](object *unstructured.Unstructured) (*T, error) {
	typed := new(T)
	return typed, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed)
}

// EnsureName names a new object that only has metadata.generateName.
func EnsureName(object metav1.Object) {
	if prefix := object.GetGenerateName(); prefix != "" && object.GetName() == "" {
		object.SetName(names.SimpleNameGenerator.GenerateName(prefix))
	}
}
