package workload

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	crashed  = `containerStatuses: [{name: private, state: {terminated: {exitCode: 1, message: private}}}]`
	backsOff = `containerStatuses: [{name: private, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}}]`
	killed   = `containerStatuses: [{state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}}]`
)

func restarted(ago time.Duration) string {
	return `containerStatuses: [{name: private, lastState: {terminated: {exitCode: 1}}, state: {running: {startedAt: "` + time.Now().Add(-ago).Format(time.RFC3339) + `"}}}]`
}

func waits(reason string) string {
	return `containerStatuses: [{image: private, state: {waiting: {message: private, reason: ` + reason + `}}}]`
}

func TestEachFailureHasItsReasonAndNoTextOfTheHost(t *testing.T) {
	const always, never = corev1.RestartPolicyAlways, corev1.RestartPolicyNever
	for _, c := range []struct {
		policy       corev1.RestartPolicy
		status, want string
	}{
		{always, `conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: 1 Insufficient private/gpu}]`, v1alpha1.ReasonUnschedulable},
		{always, `conditions: [{type: PodScheduled, status: "False", reason: SchedulingGated}]`, ""},
		{always, waits("ErrImagePull"), v1alpha1.ReasonImageNotPulled},
		{always, waits("ImagePullBackOff"), v1alpha1.ReasonImageNotPulled},
		{always, waits("CreateContainerConfigError"), v1alpha1.ReasonContainerNotCreated},
		{always, waits("ContainerCreating"), ""},
		{always, crashed, v1alpha1.ReasonCrashing},
		{always, backsOff, v1alpha1.ReasonCrashing},
		{always, restarted(0), v1alpha1.ReasonCrashing},
		{always, restarted(time.Hour), v1alpha1.ReasonPodWaiting},
		{always, killed, v1alpha1.ReasonOutOfMemory},
		{always, `containerStatuses: [{ready: true, lastState: {terminated: {exitCode: 1}}}]`, ""},
		{always, `containerStatuses: [{state: {terminated: {exitCode: 0}}}]`, v1alpha1.ReasonCrashing},
		{never, `containerStatuses: [{state: {terminated: {exitCode: 0}}}]`, ""},
		{always, `initContainerStatuses: [{state: {terminated: {exitCode: 0}}}]`, ""},
		{always, `initContainerStatuses: [{state: {terminated: {exitCode: 2}}}]`, v1alpha1.ReasonCrashing},
		{always, "phase: Failed, " + crashed, ""},
		{never, "phase: Failed, " + crashed, v1alpha1.ReasonCrashing},
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{RestartPolicy: c.policy}}
		if err := yaml.UnmarshalStrict([]byte("{"+c.status+"}"), &pod.Status); err != nil {
			t.Fatal(err)
		}
		if got := (Child{}).mainCause(t.Context(), &cluster{t: t}, findingsOf(pod), Cause{}); got.Reason != c.want || strings.Contains(got.Summary, "private") {
			t.Errorf("%s, %s: got %+v, want %q", c.policy, c.status, got, c.want)
		}
	}
}
