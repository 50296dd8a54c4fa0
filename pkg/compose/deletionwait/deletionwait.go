// Package deletionwait says what a deletion waits for, in the status of the instance and in the row of its parent. It makes no call.
package deletionwait

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// atMostUntil comes before the time at which a step times out.
const atMostUntil = "at most until "

var endTime = regexp.MustCompile(atMostUntil + `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// OfStep is the message of a step that has not ended. No text of a child is long enough to push out the time.
func OfStep(why string, end time.Time) string {
	return fmt.Sprintf("%s (the other children stay until it is ready, %s%s)", engine.Truncated(why), atMostUntil, end.UTC().Format(time.RFC3339))
}

// Health is that of an instance that is being deleted. finalizers are those of others. failed says that a child could not be deleted.
func Health(left v1alpha1.Composition, finalizers []string, failed bool) engine.Health {
	steps := left.BeforeDeletion
	if steps.IsOpen() {
		health := engine.SummarizeUsed([]string{cmp.Or(steps.Message, "the resources with beforeDeletion come first")})
		progressing(health).Reason = v1alpha1.ReasonBeforeDeletionRunning
		return health
	}
	health := engine.SummarizeDeleting(left.Resources, finalizers, failed)
	switch condition := progressing(health); {
	case slices.ContainsFunc(left.Resources, waitsForStep):
		condition.Reason = v1alpha1.ReasonBeforeDeletionRunning
	case steps.Failure() != "":
		condition.Reason = v1alpha1.ReasonBeforeDeletionFailed
		condition.Message = reasons.Of(condition.Reason).Phrase + ": " + steps.Failure()
	}
	return health
}

func progressing(health engine.Health) *engine.Condition {
	return &health.Conditions[slices.IndexFunc(health.Conditions, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionProgressing })]
}

func waitsForStep(row v1alpha1.ComposedResource) bool {
	return row.Reason == v1alpha1.ReasonBeforeDeletionRunning
}

var workspaces = schema.GroupKind{Group: "tenancy.kcp.io", Kind: "Workspace"}

// OfContainer explains a child in deletion that krop or kcp holds until its contents are gone. Whoever removed that finalizer would
// end a backup, or leave data behind. It returns false for any other child.
func OfContainer(live *unstructured.Unstructured) (pass.Explanation, bool) {
	finalizers := live.GetFinalizers()
	switch {
	case slices.Contains(finalizers, v1alpha1.Finalizer) && engine.IsInstance(live):
		return ofNested(live), true
	case live.GroupVersionKind().GroupKind() == workspaces && slices.ContainsFunc(finalizers, isOfKCP):
		return explain(v1alpha1.ReasonWaitsForContents), true
	default:
		return pass.Explanation{}, false
	}
}

func isOfKCP(finalizer string) bool {
	domain, _, _ := strings.Cut(finalizer, "/")
	return strings.HasSuffix(domain, ".kcp.io")
}

func ofNested(instance *unstructured.Unstructured) pass.Explanation {
	if stepsOf(instance) == nil {
		return explain(v1alpha1.ReasonWaitsForContents)
	}
	why := explain(v1alpha1.ReasonBeforeDeletionRunning)
	why.Message += Until(instance)
	return why
}

// Until ends a message about a wait for the last steps of another instance; empty if their time is not known yet. It repeats only the
// time, since that instance may be another tenant's, or may expose its messages only to its provider.
func Until(instance *unstructured.Unstructured) string {
	condition := stepsOf(instance)
	if condition == nil {
		return ""
	}
	if ends := endTime.FindAllString(condition.Message, -1); len(ends) > 0 {
		return ", " + slices.Max(ends)
	}
	return ""
}

// stepsOf returns the condition that says that an instance waits for last steps; nil if it doesn't.
func stepsOf(instance *unstructured.Unstructured) *metav1.Condition {
	conditions, _ := engine.StatusConditions(instance) // krop has written them
	condition := meta.FindStatusCondition(conditions, v1alpha1.ConditionProgressing)
	if condition == nil || condition.Reason != v1alpha1.ReasonBeforeDeletionRunning {
		return nil
	}
	return condition
}

func explain(reason string) pass.Explanation {
	return pass.Explanation{Reason: reason, Message: engine.BeingDeleted + " and " + reasons.Of(reason).Phrase}
}
