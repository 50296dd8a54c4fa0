package workload

import (
	"slices"

	kstatus "github.com/fluxcd/cli-utils/pkg/kstatus/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// maxComplaints is enough for an error, and for the controller's note that it has given up.
const maxComplaints = 2

// troubles are the conditions whose messages say what is wrong, the most telling first.
var troubles = []kstatus.BasicCondition{
	{Type: "Synced", Status: corev1.ConditionFalse},
	{Type: "Ready", Status: corev1.ConditionFalse},
	{Type: "Failed", Status: corev1.ConditionTrue},
	{Type: "Stalled", Status: corev1.ConditionTrue},
	{Type: "Degraded", Status: corev1.ConditionTrue},
	{Type: "Available", Status: corev1.ConditionFalse},
	{Type: "Ready", Status: corev1.ConditionUnknown},
}

// Complaints returns the messages in which an object says why it is not ready or not synced.
func Complaints(object *unstructured.Unstructured) (said []string) {
	said = ComplaintsInConditions(object)
	if known := knownkinds.Find(object.GroupVersionKind()); known != nil && len(said) == 0 {
		// Some operators only report a generation that has succeeded, so an outdated status counts too.
		if report := readiness.Of(readiness.Input{Object: object, Known: known, ReadsGeneration: true}); report.Message != "" {
			return []string{report.Message}
		}
	}
	return said
}

// ComplaintsInConditions is Complaints without the messages that a kind has elsewhere in its status.
func ComplaintsInConditions(object *unstructured.Unstructured) (said []string) {
	conditions := conditionsOf(object)
	for _, trouble := range troubles {
		for _, c := range conditions {
			if len(said) < maxComplaints && c.Type == trouble.Type && c.Status == trouble.Status && c.Message != "" && !slices.Contains(said, c.Message) {
				said = append(said, c.Message)
			}
		}
	}
	return said
}

func conditionsOf(object *unstructured.Unstructured) []kstatus.BasicCondition {
	with, err := kstatus.GetObjectWithConditions(object.Object)
	if err != nil {
		return nil
	}
	return with.Status.Conditions
}
