package functionclient

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// validReason is the form of a condition's reason in Kubernetes, within the length that events allow.
var validReason = regexp.MustCompile(`^[A-Za-z]([A-Za-z0-9_,:]{0,126}[A-Za-z0-9_])?$`)

// readDesired adds the last step's desired state to the answer. Of the composite resource, only the status and the connection details count.
func readDesired(desired *fnv1.State, to *engine.Answer) (err error) {
	to.Objects = make(map[string]engine.DesiredObject, len(desired.GetResources()))
	for key, resource := range desired.GetResources() {
		object, err := objectOf(resource.GetResource())
		if err != nil {
			return fmt.Errorf("object %q: %w", text(key), err)
		}
		to.Objects[key] = engine.DesiredObject{Object: &unstructured.Unstructured{Object: object}, Ready: verdictOf(resource)}
	}
	to.Ready, to.Details = verdictOf(desired.GetComposite()), desired.GetComposite().GetConnectionDetails()
	if to.Status, err = statusOf(desired); err != nil {
		return fmt.Errorf("status: %w", err)
	}
	return nil
}

// statusOf is nil if the composite resource has none.
func statusOf(desired *fnv1.State) (map[string]any, error) {
	status := desired.GetComposite().GetResource().GetFields()["status"].GetStructValue()
	if status == nil {
		return nil, nil
	}
	return objectOf(status)
}

func verdictOf(resource *fnv1.Resource) engine.Verdict {
	switch resource.GetReady() {
	case fnv1.Ready_READY_TRUE:
		return engine.VerdictReady
	case fnv1.Ready_READY_FALSE:
		return engine.VerdictNotReady
	default:
		return engine.VerdictNone
	}
}

func fatalMessage(result *fnv1.Result) string {
	return cmp.Or(text(result.GetMessage()), "the function has failed without a message")
}

// reasonOf is empty for a reason that an API server would reject.
func reasonOf(written string) string {
	if validReason.MatchString(written) {
		return written
	}
	return ""
}

func (p *run) addResults(step engine.Step, results []*fnv1.Result) {
	for _, result := range results {
		p.addResult(engine.StepResult{
			Step: step.Name, Reason: reasonOf(result.GetReason()), Message: text(result.GetMessage()),
			Warning:     result.GetSeverity() != fnv1.Severity_SEVERITY_NORMAL,
			ForConsumer: result.GetTarget() == fnv1.Target_TARGET_COMPOSITE_AND_CLAIM,
		})
	}
}

// addResult bounds the results for consumers apart from the others, which would crowd them out.
func (p *run) addResult(result engine.StepResult) {
	var alike int
	for _, other := range p.answer.Results {
		if other.ForConsumer == result.ForConsumer {
			alike++
		}
	}
	if alike < p.Limits.Of(budget.FunctionResults) {
		p.answer.Results = append(p.answer.Results, result)
	}
}

// addConditions keeps the last condition of each type. An invalid one would keep the instance's status from being stored.
func (p *run) addConditions(step engine.Step, conditions []*fnv1.Condition) {
	for _, written := range conditions {
		condition := engine.Condition{
			Type: written.GetType(), Status: string(conditionStatusOf(written)),
			Reason: cmp.Or(reasonOf(written.GetReason()), v1alpha1.ReasonFunctionResult), Message: text(written.GetMessage()),
		}
		switch known := slices.IndexFunc(p.answer.Conditions, func(other engine.Condition) bool { return other.Type == condition.Type }); {
		case known >= 0:
			p.answer.Conditions[known] = condition
		case len(p.answer.Conditions) >= p.Limits.Of(budget.FunctionResults):
		case len(validation.IsQualifiedName(condition.Type)) > 0:
			p.addResult(engine.StepResult{Step: step.Name, Warning: true, Message: text(fmt.Sprintf("the condition %q is dropped: its type is invalid", condition.Type))})
		default:
			p.answer.Conditions = append(p.answer.Conditions, condition)
		}
	}
}

func conditionStatusOf(condition *fnv1.Condition) metav1.ConditionStatus {
	switch condition.GetStatus() {
	case fnv1.Status_STATUS_CONDITION_TRUE:
		return metav1.ConditionTrue
	case fnv1.Status_STATUS_CONDITION_FALSE:
		return metav1.ConditionFalse
	default:
		return metav1.ConditionUnknown
	}
}
