package compose

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// runsFailing is that condition, if it holds and the author has none of its type.
func runsFailing(s status) []engine.Condition {
	var messages []string
	for _, row := range s.composition.Resources {
		if row.Reason == v1alpha1.ReasonRunFailed {
			messages = append(messages, row.Message)
		}
	}
	if len(messages) == 0 || slices.ContainsFunc(s.author, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionRunsFailing }) {
		return nil
	}
	return []engine.Condition{{
		Type: v1alpha1.ConditionRunsFailing, Status: string(metav1.ConditionTrue), Reason: v1alpha1.ReasonRunFailed,
		Message: engine.Truncated(strings.Join(messages, "; ")),
	}}
}
