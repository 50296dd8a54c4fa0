package workload

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// stableAfter is how long a container has to run until its last crash no longer counts. Then the kubelet resets its backoff too.
const stableAfter = 10 * time.Minute

// Cause is why a child's Pods don't run. It is zero if nothing is known to be wrong.
type Cause struct {
	// Reason is that of the child's row.
	Reason string
	// Summary consists of krop's own words, so that any consumer may read it.
	Summary string
	// Said is the host's text. It may name other tenants, and contain secrets.
	Said string
	// HasLog says that the container's log may say more.
	HasLog bool

	identity identity
	// hasEvent says that an event has added to it.
	hasEvent bool
}

// IsFailure is false for no cause, and for a Pod that may only be slow.
func (c Cause) IsFailure() bool { return c.Reason != "" && c.Reason != v1alpha1.ReasonPodWaiting }

func rejectionOf(child *unstructured.Unstructured) Cause {
	for _, c := range conditionsOf(child) {
		if c.Type == string(appsv1.DeploymentReplicaFailure) && c.Status == corev1.ConditionTrue && c.Reason == failedCreate {
			return rejection(c.Message)
		}
	}
	return Cause{}
}

// findingsOf returns the errors in a Pod's status, or else the stage at which it is stuck.
func findingsOf(pod *corev1.Pod) (found []finding) {
	keepsRunning := pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	isEvicted := keepsRunning && pod.Status.Phase == corev1.PodFailed // it stays beside its successor
	if pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodSucceeded || isEvicted {
		return nil
	}
	if c := conditionOf(pod, corev1.PodScheduled); c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
		return []finding{failure(v1alpha1.ReasonUnschedulable, "a Pod is unschedulable"+hintIn(c.Message), c.Message, "")}
	}
	for _, c := range containersOf(pod) {
		if f := failureOf(c, keepsRunning && !c.mustFinish()); f.Reason != "" {
			found = append(found, f)
		}
	}
	if len(found) == 0 && pod.Status.Phase != corev1.PodFailed {
		found = slowStageOf(pod)
	}
	for i := range found {
		found[i].pod = pod.UID
	}
	return found
}

func failure(reason, summary, said, subject string) finding {
	return finding{Cause: Cause{Reason: reason, Summary: summary, Said: said}, subject: subject}
}

// failureOf is the same in all states of a crash loop: ended, waiting, and running again.
func failureOf(c container, keepsRunning bool) finding {
	state := c.State
	if c.Ready || state.Running != nil && time.Since(state.Running.StartedAt.Time) > stableAfter {
		return finding{}
	}
	if waiting := state.Waiting; waiting != nil {
		switch waiting.Reason {
		case "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "ImageInspectError", "RegistryUnavailable", "SignatureValidationFailed":
			return failure(v1alpha1.ReasonImageNotPulled, "an image is not found or can't be pulled", waiting.Message, c.Image)
		case "CreateContainerConfigError":
			return failure(v1alpha1.ReasonContainerNotCreated, "a container's configuration is incomplete or invalid", waiting.Message, waiting.Message)
		case "CreateContainerError":
			return failure(v1alpha1.ReasonContainerNotCreated, "a container can't be created", waiting.Message, c.Name)
		}
	}
	ended := cmp.Or(state.Terminated, c.LastTerminationState.Terminated)
	if ended == nil || ended.ExitCode == 0 && !keepsRunning {
		return finding{}
	}
	return crashOf(c, ended)
}

func crashOf(c container, ended *corev1.ContainerStateTerminated) finding {
	exit := fmt.Sprintf("container %s exited with code %d", c.Name, ended.ExitCode)
	f := failure(v1alpha1.ReasonCrashing, "a container crashes", exit, exit)
	f.HasLog = true
	if ended.Message != "" {
		f.Said += ": " + ended.Message
	}
	switch {
	case ended.Reason == "OOMKilled":
		f.Reason, f.Summary, f.HasLog = v1alpha1.ReasonOutOfMemory, "a container runs out of memory", false
	case c.spec.LivenessProbe != nil, c.spec.StartupProbe != nil:
		f.refine, f.suspectedProbes = withFailedProbe, c.suspectedProbes(ended)
		f.container, f.since = c.path(), ended.StartedAt.Time
	}
	return f
}

// hints translate what the scheduler and admission say. A consumer has to know which of its values to change. Taints are left out,
// since most clusters have nodes that are not meant for the Pod. The first that occurs counts: the scheduler checks resources only on
// nodes that match.
var hints = []struct{ said, hint string }{
	{"Insufficient memory", "not enough memory"},
	{"Insufficient cpu", "not enough CPU"},
	{"Insufficient ", "not enough of a requested resource"},
	{"Too many pods", "the nodes are full"},
	{"unbound immediate PersistentVolumeClaims", "a volume is not available"},
	{"persistent volumes to bind", "a volume is not available"},
	{"persistentvolumeclaim ", "a volume is not available"},
	{"didn't match", "no node matches"},
	{"exceeded quota", "a quota is used up"},
	{"must be no more than 63", "a name is too long"},
}

func hintIn(message string) string {
	for _, known := range hints {
		if strings.Contains(message, known.said) {
			return " (" + known.hint + ")"
		}
	}
	return ""
}
