// Package ownkind has what the storages and controllers of krop's own kinds share. It knows none of these kinds.
package ownkind

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/storage/names"
)

// EnsureName names a new object that only has metadata.generateName.
func EnsureName(object metav1.Object) {
	if prefix := object.GetGenerateName(); prefix != "" && object.GetName() == "" {
		object.SetName(names.SimpleNameGenerator.GenerateName(prefix))
	}
}
