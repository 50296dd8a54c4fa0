package engine

import (
	"fmt"
	"slices"

	// Flux keeps this fork of sigs.k8s.io/cli-utils up to date with Kubernetes; the original has had no release since 2024.
	kstatus "github.com/fluxcd/cli-utils/pkg/kstatus/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// reportReadiness sets the state of a child whose resource has no readyWhen: Ready, Applied or Unhealthy, by what the
// child's own status says. A child without status is ready as soon as it exists.
func reportReadiness(row *v1alpha1.ComposedResource, object *unstructured.Unstructured) {
	setReady(row)
	result := statusOf(object)
	if result == nil || result.Status == kstatus.CurrentStatus {
		return
	}
	row.State, row.Reason = v1alpha1.StateApplied, v1alpha1.ReasonNotReady
	said := "is not ready yet"
	if result.Status == kstatus.FailedStatus {
		row.State, said = v1alpha1.StateUnhealthy, "has failed"
	}
	why := explanation(row.Target, object, result)
	switch {
	case why == "":
		row.Message = Describe(*row) + " " + said
	case row.Target == v1alpha1.TargetConsumer && IsInstance(object): // the cause comes first, however deep it is
		row.Message = why + nested + Describe(*row) + " " + said
	default:
		row.Message = fmt.Sprintf("%s %s (%s)", Describe(*row), said, why)
	}
	row.Message = Truncated(row.Message)
}

// nested is between the cause and the nested instance that isn't ready because of it.
const nested = ", so "

// IsInstance says whether krop has composed the object.
func IsInstance(object *unstructured.Unstructured) bool {
	_, found, _ := unstructured.NestedMap(object.Object, "status", "composition")
	return found
}

// statusOf is kstatus' view of an object, nil if its status can't be read. Any workspace can define kinds that are
// called like Kubernetes' own and have another status, on which kstatus fails or panics.
func statusOf(object *unstructured.Unstructured) (result *kstatus.Result) {
	defer func() {
		if recover() != nil {
			result = nil
		}
	}()
	kind := object.GroupVersionKind().GroupKind()
	if kind == pods {
		if result := statusOfPod(object); result != nil {
			return result
		}
	}
	result, err := kstatus.Compute(object)
	if err != nil {
		return nil
	}
	if kind == jobs && result.Status == kstatus.CurrentStatus && !isComplete(object) {
		return &kstatus.Result{Status: kstatus.InProgressStatus, Message: "Job is running"} // ready for kstatus, once it has started
	}
	return result
}

var (
	pods = schema.GroupKind{Kind: "Pod"}
	jobs = schema.GroupKind{Group: "batch", Kind: "Job"}
)

// statusOfPod answers where kstatus can't be asked: whether a pod can be scheduled it decides by the clock, which a
// plan has none of, and a pod that has failed is ready for it. Otherwise it is nil.
func statusOfPod(pod *unstructured.Unstructured) *kstatus.Result {
	switch kstatus.GetStringField(pod.Object, "status.phase", "") {
	case "Pending":
		return &kstatus.Result{Status: kstatus.InProgressStatus, Message: "Pod is pending"}
	case "Failed":
		return &kstatus.Result{Status: kstatus.FailedStatus, Message: "Pod has ended with an error"}
	default:
		return nil
	}
}

func isComplete(job *unstructured.Unstructured) bool {
	return slices.ContainsFunc(conditionsOf(job), func(c kstatus.BasicCondition) bool {
		return c.Type == "Complete" && c.Status == conditionTrue
	})
}

// StatusConditions returns the conditions in the status of an object.
func StatusConditions(object *unstructured.Unstructured) ([]metav1.Condition, error) {
	var status struct {
		Conditions []metav1.Condition `json:"conditions"`
	}
	fields, ok := object.Object["status"].(map[string]any)
	if !ok {
		return nil, nil
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status); err != nil {
		return nil, fmt.Errorf("stored conditions: %w", err)
	}
	return status.Conditions, nil
}

func conditionsOf(object *unstructured.Unstructured) []kstatus.BasicCondition {
	with, err := kstatus.GetObjectWithConditions(object.Object)
	if err != nil {
		return nil
	}
	return with.Status.Conditions
}

// explanation is why a child isn't ready. What its controller has written is quoted from the consumer's workspace only:
// on other planes it may name objects of other consumers, so that the reason, which is one word, has to do.
func explanation(target v1alpha1.Target, object *unstructured.Unstructured, result *kstatus.Result) string {
	isQuoted := slices.ContainsFunc(conditionsOf(object), func(c kstatus.BasicCondition) bool { return c.Message == result.Message })
	if isQuoted && len(result.Conditions) > 0 && (target != v1alpha1.TargetConsumer || result.Message == "") {
		return result.Conditions[0].Reason
	}
	return result.Message
}
