package engine

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// oneWord matches the reasons of conditions. Controllers can write any text there, which could name objects of other consumers.
var oneWord = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9]{0,63}$`)

// reportNotSynced adds a child's condition Synced=False to its row, and leaves the state as it is. Managed resources report their errors there,
// also while they are ready. The message is only quoted from the consumer's workspace.
func reportNotSynced(row *v1alpha1.ComposedResource, object *unstructured.Unstructured) {
	listed, _, _ := unstructured.NestedFieldNoCopy(object.Object, "status", "conditions")
	conditions, _ := listed.([]any)
	for _, each := range conditions {
		condition, _ := each.(map[string]any)
		if condition["type"] != v1alpha1.ConditionSynced || condition["status"] != conditionFalse || IsInstance(object) {
			continue
		}
		var said []string
		if reason, _ := condition["reason"].(string); oneWord.MatchString(reason) {
			said = append(said, reason)
		}
		if message, _ := condition["message"].(string); message != "" && row.Target == v1alpha1.TargetConsumer {
			said = append(said, message)
		}
		text := Describe(*row) + " reports Synced=False"
		if len(said) > 0 {
			text += " (" + strings.Join(said, ": ") + ")"
		}
		if row.Message != "" {
			text += ", and " + strings.TrimPrefix(row.Message, Describe(*row)+" ")
		}
		setReason(row, v1alpha1.ReasonNotSynced, text)
		return
	}
}
