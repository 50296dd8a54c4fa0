package ui

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// This file decides what lists and headers say of an object. Ready alone would hide a stopped rollout or a failed run.

// mark is one thing that is true of an object.
type mark struct {
	Health  graph.Health `json:"health"`
	Text    string       `json:"text"`
	Message string       `json:"message,omitempty"`
}

var worstFirst = []graph.Health{graph.Unhealthy, graph.Progressing, graph.Ignored}

// orReady has the worst first. An object is only green if there is nothing else to say.
func orReady(marks []mark) []mark {
	if len(marks) == 0 {
		return []mark{{Health: graph.Healthy, Text: "Ready"}}
	}
	slices.SortStableFunc(marks, func(a, b mark) int {
		return cmp.Compare(slices.Index(worstFirst, a.Health), slices.Index(worstFirst, b.Health))
	})
	return marks
}

// readyMarks is empty for an object that is ready and stays.
func readyMarks(object metav1.Object, conditions []metav1.Condition) []mark {
	ready := cmp.Or(meta.FindStatusCondition(conditions, v1alpha1.ConditionReady), &metav1.Condition{Message: "krop has not looked at it yet"})
	isDeleted := object.GetDeletionTimestamp() != nil
	switch {
	case isDeleted && ready.Status == metav1.ConditionTrue: // its message is from before
		return []mark{{graph.Progressing, "Deleting", ""}}
	case isDeleted:
		return []mark{{graph.Progressing, "Deleting", ready.Message}}
	case ready.Reason == v1alpha1.ReasonPaused:
		return []mark{{graph.Ignored, "Paused", ready.Message}}
	case ready.Status == metav1.ConditionFalse:
		return []mark{{graph.Unhealthy, "Not ready", ready.Message}}
	case ready.Status != metav1.ConditionTrue:
		return []mark{{graph.Progressing, "Not ready yet", ready.Message}}
	default:
		return nil
	}
}

// shownByOthers are a blueprint's conditions that Ready, the rollout or the instances already stand for.
var shownByOthers = []string{
	v1alpha1.ConditionReady, v1alpha1.ConditionCompiled, v1alpha1.ConditionPublished, v1alpha1.ConditionIdentityValid, v1alpha1.ConditionServing,
	v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled, v1alpha1.ConditionRolledOut, v1alpha1.ConditionInstancesHealthy,
}

func blueprintMarks(blueprint *v1alpha1.ResourceGraphDefinition) []mark {
	status := blueprint.Status
	marks := slices.Concat(readyMarks(blueprint, status.Conditions), rolloutMarks(status.Rollout), fleetMarks(status))
	for _, condition := range status.Conditions {
		if condition.Status == metav1.ConditionFalse && !slices.Contains(shownByOthers, condition.Type) {
			marks = append(marks, mark{graph.Unhealthy, condition.Type + "=False", condition.Message})
		}
	}
	return orReady(marks)
}

func rolloutMarks(rollout *v1alpha1.RolloutStatus) []mark {
	if rollout == nil {
		return nil
	}
	var marks []mark
	switch text := "Rollout " + strings.ToLower(string(rollout.State)); rollout.State {
	case v1alpha1.RolloutComplete:
	case v1alpha1.RolloutStopped:
		marks = append(marks, mark{graph.Unhealthy, text, rollout.Message})
	case v1alpha1.RolloutProgressing:
		marks = append(marks, mark{graph.Progressing, text, rollout.Message})
	default: // it is paused or waits, which is neither a failure nor progress
		marks = append(marks, mark{graph.Ignored, text, rollout.Message})
	}
	for _, stage := range rollout.Stages {
		// An empty stage can't try anything, which matters only while the rollout waits for that.
		matters := stage.Instances > 0 || rollout.State == v1alpha1.RolloutWaiting
		if stage.State == v1alpha1.StageUntried && matters {
			found := stageMark(stage.State)
			found.Text = "Stage " + stage.Name + " untried"
			marks = append(marks, found)
		}
	}
	if failed := rollout.FailedConsumers; len(failed) > 0 {
		marks = append(marks, mark{graph.Unhealthy, "Rollout failed for " + v1alpha1.Count(len(failed), "consumer"), failed[0].Message})
	}
	return marks
}

func stageMark(state v1alpha1.StageState) mark {
	switch state {
	case v1alpha1.StageComplete:
		return mark{graph.Healthy, string(state), ""}
	case v1alpha1.StageProgressing:
		return mark{graph.Progressing, string(state), ""}
	case v1alpha1.StageUntried: // somebody has to check the revision in the place of the stage
		return mark{graph.Progressing, string(state), "no instance of this stage has shown that the revision works"}
	case v1alpha1.StageNeedsApproval:
		return mark{graph.Ignored, "Needs approval", ""}
	default: // a wait or a soak is neither a failure nor progress
		return mark{graph.Ignored, string(cmp.Or(state, v1alpha1.StagePending)), ""}
	}
}

// fleetMarks are about a blueprint's instances.
func fleetMarks(status v1alpha1.ResourceGraphDefinitionStatus) []mark {
	healthy := cmp.Or(meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionInstancesHealthy), &metav1.Condition{})
	hasFailed := healthy.Status == metav1.ConditionFalse
	switch notReady := status.NotReady; {
	case notReady != nil:
		// The page lists these instances, each with its message.
		found := mark{Health: graph.Progressing, Text: v1alpha1.Count(int(notReady.Count), "instance") + " not ready"}
		isUnfit := func(instance v1alpha1.NotReadyInstance) bool { return engine.IsUnfitReason(instance.Reason) }
		if hasFailed || slices.ContainsFunc(notReady.Instances, isUnfit) {
			found.Health = graph.Unhealthy
		}
		return []mark{found}
	case hasFailed:
		return []mark{{graph.Unhealthy, "Instances have failed", healthy.Message}}
	case reasons.Of(healthy.Reason).ProvidersSee:
		return []mark{{graph.Progressing, "Instances have warnings", healthy.Message}}
	default:
		return nil
	}
}

// troubles are the conditions that an Operation only has while something is wrong.
var troubles = map[string]graph.Health{
	v1alpha1.ConditionFailing:   graph.Unhealthy,
	v1alpha1.ConditionOverdue:   graph.Unhealthy,
	v1alpha1.ConditionThrottled: graph.Progressing,
}

func operationMarks(operation *v1alpha1.Operation) []mark {
	marks := readyMarks(operation, operation.Status.Conditions)
	for _, condition := range operation.Status.Conditions {
		if health, isTrouble := troubles[condition.Type]; isTrouble && condition.Status == metav1.ConditionTrue {
			marks = append(marks, mark{health, condition.Type, condition.Message})
		}
	}
	if operation.Spec.Suspend {
		marks = append(marks, mark{graph.Ignored, "Suspended", "only krop run starts a run"})
	}
	return orReady(marks)
}

// shownInstance adds what an instance's state leaves out.
type shownInstance struct {
	graph.Instance
	// Warnings are conditions such as RunsFailing, with which an instance can be ready.
	Warnings []mark `json:"warnings,omitempty"`
}

func showInstance(described graph.Instance, instance *unstructured.Unstructured) shownInstance {
	out := shownInstance{Instance: described}
	if instance.GetDeletionTimestamp() != nil { // the status says so only after the next pass
		out.State = v1alpha1.SummaryDeleting
	}
	conditions, _ := engine.StatusConditions(instance) // graph.Of has read them
	for _, condition := range conditions {
		if reasons.IsNotice(condition) && condition.Message != described.Message {
			out.Warnings = append(out.Warnings, mark{graph.Progressing, condition.Type, condition.Message})
		}
	}
	return out
}
