package workload

import (
	"cmp"
	"fmt"
	"slices"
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

	// subject tells two causes with one summary apart. Said can't, since it changes with each try.
	subject string
}

func (c Cause) isLike(other Cause) bool {
	return c.Summary == other.Summary && c.subject == other.subject
}

// precedence puts first what may lead to the others.
var precedence = []string{
	v1alpha1.ReasonPodsRejected, v1alpha1.ReasonUnschedulable, v1alpha1.ReasonImageNotPulled, v1alpha1.ReasonContainerNotCreated,
	v1alpha1.ReasonOutOfMemory, v1alpha1.ReasonCrashing,
}

// mainCause keeps the earlier cause for as long as it holds, so that the status stays as it is.
func mainCause(causes []Cause, earlier Cause) Cause {
	switch {
	case len(causes) == 0:
		return Cause{}
	case slices.ContainsFunc(causes, earlier.isLike):
		return earlier
	}
	return slices.MinFunc(causes, func(a, b Cause) int {
		return cmp.Compare(slices.Index(precedence, a.Reason), slices.Index(precedence, b.Reason))
	})
}

func rejectionOf(child *unstructured.Unstructured) Cause {
	for _, c := range conditionsOf(child) {
		if c.Type == string(appsv1.DeploymentReplicaFailure) && c.Status == corev1.ConditionTrue && c.Reason == "FailedCreate" {
			return Cause{Reason: v1alpha1.ReasonPodsRejected, Summary: "the host rejects a Pod" + hintIn(c.Message), Said: c.Message}
		}
	}
	return Cause{}
}

func causesOf(pod *corev1.Pod) (causes []Cause) {
	keepsRunning := pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	isEvicted := keepsRunning && pod.Status.Phase == corev1.PodFailed // it stays beside its successor
	if pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodSucceeded || isEvicted {
		return nil
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
			return []Cause{{Reason: v1alpha1.ReasonUnschedulable, Summary: "a Pod is unschedulable" + hintIn(c.Message), Said: c.Message}}
		}
	}
	for i, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if cause := causeOfContainer(container, keepsRunning && i >= len(pod.Status.InitContainerStatuses)); cause.Reason != "" {
			causes = append(causes, cause)
		}
	}
	return causes
}

// causeOfContainer is the same in all states of a crash loop: ended, waiting, and running again.
func causeOfContainer(container corev1.ContainerStatus, keepsRunning bool) Cause {
	state := container.State
	if container.Ready || state.Running != nil && time.Since(state.Running.StartedAt.Time) > stableAfter {
		return Cause{}
	}
	if waiting := state.Waiting; waiting != nil {
		switch waiting.Reason {
		case "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "ImageInspectError", "RegistryUnavailable", "SignatureValidationFailed":
			return Cause{v1alpha1.ReasonImageNotPulled, "an image is not found or can't be pulled", waiting.Message, container.Image}
		case "CreateContainerConfigError":
			return Cause{v1alpha1.ReasonContainerNotCreated, "a container's configuration is incomplete or invalid", waiting.Message, waiting.Message}
		case "CreateContainerError":
			return Cause{v1alpha1.ReasonContainerNotCreated, "a container can't be created", waiting.Message, container.Name}
		}
	}
	ended := cmp.Or(state.Terminated, container.LastTerminationState.Terminated)
	if ended == nil || ended.ExitCode == 0 && !keepsRunning {
		return Cause{}
	}
	exit := fmt.Sprintf("container %s exited with code %d", container.Name, ended.ExitCode)
	cause := Cause{v1alpha1.ReasonCrashing, "a container crashes", exit, exit}
	if ended.Reason == "OOMKilled" {
		cause.Reason, cause.Summary = v1alpha1.ReasonOutOfMemory, "a container runs out of memory"
	}
	if ended.Message != "" {
		cause.Said += ": " + ended.Message
	}
	return cause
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
}

func hintIn(message string) string {
	for _, known := range hints {
		if strings.Contains(message, known.said) {
			return " (" + known.hint + ")"
		}
	}
	return ""
}
