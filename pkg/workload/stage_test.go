package workload

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Statuses and events have the shapes of Kubernetes 1.36. Pods begin when the simulated clock does.
const (
	began      = `"2000-01-01T00:00:00Z"`
	runs       = `state: {running: {startedAt: ` + began + `}}`
	isSetUp    = `phase: Pending, conditions: [{type: PodReadyToStartContainers, status: "False"}], containerStatuses: [{name: app, state: {waiting: {reason: ContainerCreating}}}]`
	isUnready  = `containerStatuses: [{name: app, started: true, ` + runs + `}]`
	awaitsInit = `containerStatuses: [{name: app, state: {waiting: {reason: PodInitializing}}}]`
	initRuns   = `initContainerStatuses: [{name: init, started: true, ` + runs + `}], ` + awaitsInit
	liveness   = `containers: [{name: app, livenessProbe: {periodSeconds: 10, failureThreshold: 3}}]`
	app        = "spec.containers{app}"

	settingUp = "a Pod is still being set up on its node"
	crashes   = "a container crashes"
)

// event last occurred this many seconds after its Pod began.
type event struct {
	second                      int
	kind, reason, path, message string
}

var (
	mountFails     = event{30, "Warning", "FailedMount", "", `MountVolume.SetUp failed for volume "tls" : secret "private" not found`}
	sandboxFails   = event{40, "Warning", "FailedCreatePodSandBox", "", "Failed to create pod sandbox: container init was OOM-killed"}
	pulls          = event{40, "Normal", "Pulling", app, `Pulling image "private"`}
	livenessFails  = event{30, "Warning", "Unhealthy", app, "Liveness probe failed: connection refused"}
	livenessKills  = event{30, "Normal", "Killing", app, "Container app failed liveness probe, will be restarted"}
	readinessFails = event{31, "Warning", "Unhealthy", app, "Readiness probe failed: connection refused"}
	backOff        = event{45, "Warning", "BackOff", app, "Back-off restarting failed container app"}
	harmless       = event{50, "Warning", "DNSConfigForming", "", "Nameserver limits were exceeded"}
)

// loops is a list with a container whose last run has lasted so long.
func loops(name string, seconds int, end string) string {
	return fmt.Sprintf(`[{name: %s, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {startedAt: %s, finishedAt: "2000-01-01T00:00:%02dZ", %s}}}]`, name, began, seconds, end)
}

// putPod gives the owner one Pod, and replaces everything else.
func (c *cluster) putPod(owner *unstructured.Unstructured, spec, status string, events ...event) {
	objects := []*unstructured.Unstructured{parse(c.t, fmt.Sprintf(`{apiVersion: v1, kind: Pod, spec: {restartPolicy: Always, %s}, status: {startTime: %s, %s},
		metadata: {name: a, uid: a, creationTimestamp: %[2]s, ownerReferences: [{controller: true, uid: %[4]s}]}}`, spec, began, status, owner.GetUID()))}
	add := func(pod string, e event) {
		objects = append(objects, parse(c.t, fmt.Sprintf(`{apiVersion: v1, kind: Event, lastTimestamp: "2000-01-01T00:00:%02dZ", type: %s, reason: %s, message: %q,
			involvedObject: {name: a, uid: %s, fieldPath: %q}}`, e.second, e.kind, e.reason, e.message, pod, e.path)))
	}
	add("namesake", event{59, "Warning", "FailedMount", "", "of another Pod"})
	for _, e := range events {
		add("a", e)
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.objects = objects
}

func (c *cluster) diagnose(object *unstructured.Unstructured) Cause {
	c.t.Helper()
	child, _ := ChildOf(object)
	cause, known := newHost().check(c.t.Context(), Instance{Planes: c}, child, Cause{})
	if !known {
		c.t.Fatal("the cause is not known")
	}
	return cause
}

type podCase struct {
	spec, status string
	events       []event
	// isSlow says that the status has no error, so that there is no cause at first.
	isSlow                bool
	reason, summary, said string
	// withoutEvents is the summary if krop may not list them, and that makes a difference.
	withoutEvents string
}

func checkCases(t *testing.T, cases map[string]podCase) {
	for name, want := range cases {
		t.Run(name, func(t *testing.T) { synctest.Test(t, want.check) })
	}
}

func (want podCase) check(t *testing.T) {
	c := &cluster{t: t}
	server := c.put("StatefulSet", "server", nil, "")
	c.putPod(server, want.spec, want.status, want.events...)
	time.Sleep(slowAfter - time.Second)
	if got := c.diagnose(server); (got.Reason == "") != want.isSlow {
		t.Errorf("at first: %+v", got)
	}
	time.Sleep(time.Second)
	if got := c.diagnose(server); got.Reason != want.reason || got.Summary != want.summary || !strings.HasSuffix(got.Said, want.said) {
		t.Errorf("got %+v", got)
	}
	if want.withoutEvents != "" {
		want.summary = want.withoutEvents
	}
	c.denied = "events"
	if got := c.diagnose(server); got.Summary != want.summary || got.IsFailure() == want.isSlow {
		t.Errorf("without the right on events: %+v", got)
	}
}

func TestCommonFailuresAreNamedWithAndWithoutEvents(t *testing.T) {
	checkCases(t, map[string]podCase{
		"crash": {
			spec: liveness, status: "containerStatuses: " + loops("app", 30, "exitCode: 1"), events: []event{livenessFails, backOff},
			reason: v1alpha1.ReasonCrashing, summary: crashes, said: "container app exited with code 1",
		},
		"missing image": {
			status: waits("ImagePullBackOff"),
			reason: v1alpha1.ReasonImageNotPulled, summary: "an image is not found or can't be pulled", said: "private",
		},
		"out of memory": {
			spec: liveness, status: "containerStatuses: " + loops("app", 30, "exitCode: 137, reason: OOMKilled"),
			reason: v1alpha1.ReasonOutOfMemory, summary: "a container runs out of memory", said: "code 137",
		},
		"missing Secret in envFrom": {
			status: waits("CreateContainerConfigError"),
			reason: v1alpha1.ReasonContainerNotCreated, summary: "a container's configuration is incomplete or invalid", said: "private",
		},
		"failing init container": {
			status: awaitsInit + ", initContainerStatuses: " + loops("init", 1, "exitCode: 2"),
			reason: v1alpha1.ReasonCrashing, summary: crashes, said: "container init exited with code 2",
		},
		"missing command": {
			status: "containerStatuses: " + loops("app", 0, "exitCode: 128, reason: StartError, message: executable file not found"),
			reason: v1alpha1.ReasonCrashing, summary: crashes, said: "executable file not found",
		},
		"liveness probe": {
			spec: liveness, status: "containerStatuses: " + loops("app", 30, "exitCode: 0"), events: []event{livenessFails, livenessKills, readinessFails, backOff},
			reason: v1alpha1.ReasonCrashing, summary: "a container fails its liveness probe", said: livenessFails.message,
			withoutEvents: "a container is restarted, probably by its liveness probe",
		},
		"readiness probe": {
			status: isUnready, events: []event{readinessFails, harmless}, isSlow: true,
			reason: v1alpha1.ReasonPodWaiting, summary: "a container does not pass its readiness probe", said: readinessFails.message,
		},
		"missing Secret in a volume": {
			status: isSetUp, events: []event{mountFails, harmless}, isSlow: true,
			reason: v1alpha1.ReasonContainerNotCreated, summary: settingUp + " (a volume can't be mounted)", said: mountFails.message, withoutEvents: settingUp,
		},
		"init container that waits": {
			status: initRuns, events: []event{{0, "Warning", "FailedScheduling", "", "no nodes"}}, isSlow: true,
			reason: v1alpha1.ReasonPodWaiting, summary: "an init container has not finished", said: "container init is still running",
		},
		"too little memory for the sandbox": {
			status: isSetUp, events: []event{sandboxFails}, isSlow: true,
			reason: v1alpha1.ReasonContainerNotCreated, summary: settingUp + " (its sandbox can't be created)", said: sandboxFails.message, withoutEvents: settingUp,
		},
	})
}

func TestEveryOtherStageIsNamed(t *testing.T) {
	waiting := func(spec, status, summary string) podCase {
		return podCase{spec: spec, status: status, isSlow: true, reason: v1alpha1.ReasonPodWaiting, summary: summary}
	}
	checkCases(t, map[string]podCase{
		"scheduling gate": waiting("", `conditions: [{type: PodScheduled, status: "False", reason: SchedulingGated}]`, "a Pod waits for a node"),
		"after a sidecar": waiting("initContainers: [{name: init, restartPolicy: Always}]", initRuns, settingUp),
		"startup probe":   waiting("", `containerStatuses: [{started: false, `+runs+`}]`, "a container has not passed its startup probe"),
		"readiness gate": waiting("", `conditions: [{type: Ready, status: "False", lastTransitionTime: `+began+`}], containerStatuses: [{ready: true, `+runs+`}]`,
			"a Pod waits for a readiness gate or for its node"),
		"large image after a late volume": {
			status: isSetUp, events: []event{mountFails, pulls}, isSlow: true,
			reason: v1alpha1.ReasonPodWaiting, summary: settingUp + " (an image is being pulled)", withoutEvents: settingUp,
		},
		"unknown warning": {
			status: isSetUp, events: []event{{9, "Warning", "OfALaterRelease", "", "no device"}}, isSlow: true,
			reason: v1alpha1.ReasonPodWaiting, summary: settingUp, said: "no device",
		},
		"end before a probe can fail": {
			spec: liveness, status: "containerStatuses: " + loops("app", 19, "exitCode: 0"), reason: v1alpha1.ReasonCrashing, summary: crashes,
		},
		"unusual code after a probe": {
			spec: liveness, status: "containerStatuses: " + loops("app", 30, "exitCode: 2"), events: []event{livenessKills},
			reason: v1alpha1.ReasonCrashing, summary: "a container fails its liveness probe", withoutEvents: crashes,
		},
	})
}

func TestAPodThatAdvancesAsPlannedHasNoCause(t *testing.T) {
	checkCases(t, map[string]podCase{
		"ready":         {isSlow: true, status: `conditions: [{type: Ready, status: "True"}], containerStatuses: [{ready: true, ` + runs + `}]`},
		"initial delay": {isSlow: true, spec: `containers: [{name: app, readinessProbe: {initialDelaySeconds: 90}}]`, status: isUnready},
		"after init":    {isSlow: true, status: `initContainerStatuses: [{state: {terminated: {finishedAt: "2000-01-01T00:00:50Z"}}}], ` + awaitsInit},
		"slow start": {
			isSlow: true, spec: `containers: [{name: app, startupProbe: {periodSeconds: 10, failureThreshold: 30}}]`,
			status: `containerStatuses: [{name: app, started: false, ` + runs + `}]`,
		},
	})
}

func TestEventsChangeACauseOnlyWithItsStep(t *testing.T) {
	inScene(t, func(s *scene) {
		s.putPod(s.child, "", isSetUp)
		s.want(time.Hour, v1alpha1.ReasonPodWaiting, 1)
		s.putPod(s.child, "", isSetUp, mountFails)
		s.want(maxPause, v1alpha1.ReasonContainerNotCreated, 1)
		for _, events := range [][]event{{mountFails, {35, "Warning", "FailedAttachVolume", "", "timed out"}}, nil, {mountFails, harmless}} {
			s.putPod(s.child, "", isSetUp, events...)
			s.want(maxPause, v1alpha1.ReasonContainerNotCreated, 0)
		}
		s.putPod(s.child, "", isSetUp, mountFails, pulls)
		s.want(maxPause, v1alpha1.ReasonPodWaiting, 1)
		s.put("Pod", "b", s.child, crashed)
		s.want(maxPause, v1alpha1.ReasonCrashing, 1)
	})
}
