package workload

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// slowAfter is how long a Pod may stay at one stage until that stage is named. Most Pods start sooner, and so cost no write of a status.
const slowAfter = time.Minute

// slowStageOf is for a Pod whose status has no error. It returns nothing while the Pod starts as usual.
func slowStageOf(pod *corev1.Pod) []finding {
	stage := stageOf(pod)
	if stage.since.IsZero() || time.Since(stage.since) < slowAfter {
		return nil
	}
	stage.Reason = v1alpha1.ReasonPodWaiting
	return []finding{stage}
}

// stageOf returns the first stage that the Pod has not passed, in the kubelet's order. It is zero if there is none.
func stageOf(pod *corev1.Pod) finding {
	containers := containersOf(pod)
	if len(containers) == 0 {
		said := conditionOf(pod, corev1.PodScheduled).Message
		return finding{Cause: Cause{Summary: "a Pod waits for a node", Said: said}, since: pod.CreationTimestamp.Time}
	}
	if i := slices.IndexFunc(containers, container.isStarting); i >= 0 {
		return startOf(pod, containers[i])
	}
	if i := slices.IndexFunc(containers, func(c container) bool { return c.State.Running != nil && !c.Ready }); i >= 0 {
		c := containers[i]
		return c.runningStage("a container does not pass its readiness probe", "is not ready", initialDelay(c.spec.ReadinessProbe))
	}
	ready := conditionOf(pod, corev1.PodReady)
	hasEnded := slices.ContainsFunc(containers, func(c container) bool { return !c.Ready })
	if ready.Status != corev1.ConditionFalse || hasEnded {
		return finding{}
	}
	return finding{
		Cause: Cause{Summary: "a Pod waits for a readiness gate or for its node", Said: ready.Message},
		since: latest(ready.LastTransitionTime.Time, conditionOf(pod, corev1.ContainersReady).LastTransitionTime.Time), refine: withLastWarning,
	}
}

// startOf is the stage of the first container that is starting.
func startOf(pod *corev1.Pod, c container) finding {
	switch {
	case c.State.Waiting != nil:
		// Only events tell volumes, sandbox and image apart: PodReadyToStartContainers is False for the first two alike.
		cause := Cause{Summary: "a Pod is still being set up on its node", Said: c.State.Waiting.Message}
		return finding{Cause: cause, container: c.path(), since: lastProgressOf(pod), refine: withSetupStep}
	case c.mustFinish():
		return c.runningStage("an init container has not finished", "is still running", 0)
	default:
		return c.runningStage("a container has not passed its startup probe", "has not started", timeToFail(c.spec.StartupProbe))
	}
}

// runningStage begins when the container has run for the time that its author allows.
func (c container) runningStage(summary, state string, allowed time.Duration) finding {
	return finding{
		Cause:   Cause{Summary: summary, Said: "container " + c.Name + " " + state, HasLog: true},
		subject: c.Name, container: c.path(), since: c.State.Running.StartedAt.Add(allowed), refine: withLastWarning,
	}
}

// lastProgressOf is when the node took the Pod, or when a container last began or ended.
func lastProgressOf(pod *corev1.Pod) (last time.Time) {
	if pod.Status.StartTime != nil {
		last = pod.Status.StartTime.Time
	}
	for _, c := range containersOf(pod) {
		if running := c.State.Running; running != nil {
			last = latest(last, running.StartedAt.Time)
		}
		if ended := c.State.Terminated; ended != nil {
			last = latest(last, ended.FinishedAt.Time)
		}
	}
	return last
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// conditionOf is zero if the Pod lacks the condition.
func conditionOf(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return corev1.PodCondition{}
}
