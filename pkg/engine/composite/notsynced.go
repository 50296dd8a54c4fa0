package composite

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

// NotSynced describes an operator's refusal of an object; empty if there is none. The message is only quoted from the consumer's workspace.
func NotSynced(object *unstructured.Unstructured, target v1alpha1.Target, secrets *redact.Redactor) string {
	refusal := readiness.RefusalOf(object)
	if refusal == nil {
		return ""
	}
	var said []string
	if refusal.Reason != "" {
		said = append(said, refusal.Reason)
	}
	if refusal.Message != "" && target == v1alpha1.TargetConsumer {
		said = append(said, secrets.Text(refusal.Message))
	}
	text := "reports " + refusal.Condition
	if len(said) > 0 {
		text += " (" + strings.Join(said, ": ") + ")"
	}
	return text
}
