package engine

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// LeftAsItIs follows the reason for which an object is paused.
const LeftAsItIs = ": krop changes and deletes nothing until then"

// PausedByProvider says until when an instance is left as it is whose blueprint is paused.
const PausedByProvider = "paused until the provider resumes the API"

// WhyPaused says until when an instance or a blueprint is left as it is; empty if it has no annotation that pauses it.
func WhyPaused(object metav1.Object) string {
	if annotation := v1alpha1.PausedBy(object); annotation != "" {
		return "paused until the annotation " + annotation + " is removed"
	}
	return ""
}

// SummarizePaused describes an instance that krop leaves as it is. It has no condition Ready, since that stays what it was.
func SummarizePaused(instance *unstructured.Unstructured, why string) Health {
	return summarizeLeft(instance, v1alpha1.ReasonPaused, why, why+LeftAsItIs)
}

// SummarizeOrphaned describes an instance that krop leaves as it is until what is absent comes back.
func SummarizeOrphaned(instance *unstructured.Unstructured, cause v1alpha1.Cause) Health {
	why := fmt.Sprintf("kept as an orphan (%s)", cause)
	if cause == v1alpha1.CauseNamespaceReplaced {
		message := why + ": it belongs to an earlier namespace of this name. To take it back, set the annotation " + v1alpha1.AnnotationTakeBack +
			" to the UID of the present namespace"
		health := summarizeLeft(instance, v1alpha1.ReasonOrphaned, why, message)
		// The new namespace's users can apply the same instance without changing it, and must not take it for theirs.
		health.Summary = v1alpha1.SummaryError
		health.Conditions = slices.Insert(health.Conditions, 0, Condition{v1alpha1.ConditionReady, conditionFalse, v1alpha1.ReasonOrphaned, message})
		return health
	}
	return summarizeLeft(instance, v1alpha1.ReasonOrphaned, why, why+": krop continues if what is missing comes back")
}

// IsOrphaned says whether the instance's status is that of an orphan.
func IsOrphaned(instance *unstructured.Unstructured) bool {
	conditions, _ := StatusConditions(instance) // krop has written them
	synced := meta.FindStatusCondition(conditions, v1alpha1.ConditionSynced)
	return synced != nil && synced.Reason == v1alpha1.ReasonOrphaned
}

func summarizeLeft(instance *unstructured.Unstructured, reason, why, message string) Health {
	unknown := func(condition string) Condition {
		return Condition{condition, conditionUnknown, reason, message}
	}
	return Health{
		Summary:    cmp.Or(readiness.StateOf(instance), v1alpha1.SummaryInProgress),
		BlockedBy:  phrase([]string{why}),
		Conditions: []Condition{unknown(v1alpha1.ConditionProgressing), unknown(v1alpha1.ConditionSynced)},
	}
}
