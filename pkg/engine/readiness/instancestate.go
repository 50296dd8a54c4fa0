package readiness

import (
	"cmp"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A blueprint can declare status.state. krop's summary is then in status.composition.state, and status.state means nothing to krop.

// AuthorsStateDescription describes status.state in the schema of a kind whose blueprint declares it.
const AuthorsStateDescription = "The provider's word for how the instance is. krop's is in composition.state."

// DeclaresState says whether status.state of a blueprint's kind is the author's. The definition may be nil.
func DeclaresState(crd *apiextensionsv1.CustomResourceDefinition) bool {
	if crd == nil || len(crd.Spec.Versions) == 0 || crd.Spec.Versions[0].Schema == nil {
		return false
	}
	return StatusDeclaresState(new(crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"]))
}

// StatusDeclaresState is DeclaresState for the schema of a status.
func StatusDeclaresState(status *apiextensionsv1.JSONSchemaProps) bool {
	return status.Properties["state"].Description == AuthorsStateDescription
}

// StateOf returns krop's summary of an instance; empty if it has no status yet.
func StateOf(instance *unstructured.Unstructured) v1alpha1.Summary {
	state, _, _ := unstructured.NestedString(instance.Object, "status", "state")
	return v1alpha1.Summary(cmp.Or(movedState(instance), state))
}

// HasAuthorsState says whether status.state of an instance is the author's, even if it has no value yet.
func HasAuthorsState(instance *unstructured.Unstructured) bool { return movedState(instance) != "" }

// SetState puts krop's summary into a status. If isAuthors, it leaves status.state alone.
func SetState(status map[string]any, state v1alpha1.Summary, isAuthors bool) error {
	if isAuthors {
		return unstructured.SetNestedField(status, string(state), "composition", "state")
	}
	unstructured.RemoveNestedField(status, "composition", "state")
	status["state"] = string(state)
	return nil
}

func movedState(instance *unstructured.Unstructured) string {
	state, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "state")
	return state
}
