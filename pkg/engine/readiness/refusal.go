package readiness

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Refusal is the condition by which an operator says that it has not applied a child's spec.
type Refusal struct {
	// Condition is TYPE=STATUS, and Reason is one word or empty. Consumers may see both.
	Condition, Reason string
	// Message may name objects of other tenants.
	Message string
	// IsPaused says that the operator was told not to try.
	IsPaused bool
}

// RefusalOf is nil unless the child reports a refusal as the table of known kinds describes it.
func RefusalOf(object *unstructured.Unstructured) *Refusal {
	known := knownkinds.RefusalOf(object.GroupVersionKind())
	found := conditionsOf(object, "").find(known.Conditions...)
	if found == nil {
		return nil
	}
	return &Refusal{
		Condition: found.String(), Reason: oneWord(found.Reason), Message: found.Message,
		IsPaused: found.Reason != "" && found.Reason == known.PausedReason,
	}
}
