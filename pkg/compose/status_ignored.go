package compose

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// fieldsIgnored is that condition, if it holds and the author has none of its type.
func fieldsIgnored(request Request, authors []engine.Condition) []engine.Condition {
	message := engine.DescribeIgnoredFields(request.Program, request.Instance)
	if message == "" || slices.ContainsFunc(authors, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionFieldsIgnored }) {
		return nil
	}
	return []engine.Condition{{
		Type: v1alpha1.ConditionFieldsIgnored, Status: string(metav1.ConditionTrue), Reason: v1alpha1.ReasonNotInRevision,
		Message: message + ": such values are stored, and take effect with a revision that has their fields",
	}}
}
