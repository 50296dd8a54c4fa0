package engine

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// reportNotSynced adds an operator's refusal to the child's row, and leaves the state as it is: the child may still work.
func (p *Plan) reportNotSynced(row *v1alpha1.ComposedResource, object *unstructured.Unstructured) {
	text := composite.NotSynced(object, row.Target, p.secrets)
	if text == "" || IsInstance(object) {
		return
	}
	if row.Message != "" {
		text += ", and " + strings.TrimPrefix(row.Message, Describe(*row)+" ")
	}
	setReason(row, v1alpha1.ReasonNotSynced, Describe(*row)+" "+text)
}
