package workload

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// stopCodes are the usual exit codes of a container that the kubelet stops: after a clean shutdown, SIGKILL and SIGTERM.
var stopCodes = []int32{0, 137, 143}

// container joins the status and the spec of one.
type container struct {
	corev1.ContainerStatus
	spec   corev1.Container
	isInit bool
}

// containersOf has the init containers first. It is empty until a node reports on the Pod.
func containersOf(pod *corev1.Pod) (all []container) {
	specs := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
	for i, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		c := container{ContainerStatus: status, isInit: i < len(pod.Status.InitContainerStatuses)}
		if at := slices.IndexFunc(specs, func(spec corev1.Container) bool { return spec.Name == status.Name }); at >= 0 {
			c.spec = specs[at]
		}
		all = append(all, c)
	}
	return all
}

// path is how events name the container.
func (c container) path() string {
	if c.isInit {
		return "spec.initContainers{" + c.Name + "}"
	}
	return "spec.containers{" + c.Name + "}"
}

// mustFinish is true for an init container that is no sidecar.
func (c container) mustFinish() bool {
	return c.isInit && ptr.Deref(c.spec.RestartPolicy, "") != corev1.ContainerRestartPolicyAlways
}

func (c container) isStarting() bool {
	if c.State.Running == nil {
		return c.State.Waiting != nil
	}
	return c.mustFinish() || !ptr.Deref(c.Started, true)
}

// suspectedProbes names those that may have ended a run; empty if none can have. A status does not say who has stopped a container.
func (c container) suspectedProbes(run *corev1.ContainerStateTerminated) string {
	lasted := run.FinishedAt.Sub(run.StartedAt.Time)
	mayHaveFailed := func(probe *corev1.Probe) bool {
		return probe != nil && lasted >= timeToFail(probe) && slices.Contains(stopCodes, run.ExitCode)
	}
	var names []string
	if mayHaveFailed(c.spec.StartupProbe) {
		names = append(names, "startup")
	}
	if mayHaveFailed(c.spec.LivenessProbe) {
		names = append(names, "liveness")
	}
	return strings.Join(names, " or ")
}

func initialDelay(probe *corev1.Probe) time.Duration {
	if probe == nil {
		return 0
	}
	return time.Duration(probe.InitialDelaySeconds) * time.Second
}

// timeToFail is the least time from a container's start until the probe reaches its threshold.
func timeToFail(probe *corev1.Probe) time.Duration {
	if probe == nil {
		return 0
	}
	seconds := int64(probe.FailureThreshold-1) * int64(probe.PeriodSeconds)
	return initialDelay(probe) + time.Duration(seconds)*time.Second
}
