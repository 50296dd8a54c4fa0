package builtin

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// Define adds the kinds that an object defines: a CustomResourceDefinition, or an APIResourceSchema of kcp. Other objects define none.
func (s *Set) Define(object *unstructured.Unstructured) error {
	if !IsDefinition(object) {
		return nil
	}
	crd, err := crdschema.Decode(object)
	if err != nil {
		return fmt.Errorf("%s: %w", object.GetName(), err)
	}
	return s.Add(crd)
}
