package readiness

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

func TestAWorkloadRollsOutUntilOnlyAPersonCanContinue(t *testing.T) {
	const partitioned = "spec: {replicas: 3, updateStrategy: {rollingUpdate: {partition: 2}}}, "
	for _, c := range []struct {
		kind, fields string
		want         bool
	}{
		{"Deployment", "", true},
		{"Deployment", "spec: {paused: true}", false},
		{"Deployment", "spec: {replicas: 0}, status: {observedGeneration: 2}", false},
		{"Deployment", "status: {observedGeneration: 2, replicas: 1, updatedReplicas: 1, availableReplicas: 1}", false},
		{"Deployment", "status: {observedGeneration: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1}", true},
		{"Deployment", "status: {observedGeneration: 2, replicas: 2, updatedReplicas: 1, availableReplicas: 1}", true},
		{"StatefulSet", "spec: {updateStrategy: {type: OnDelete}}", false},
		{"StatefulSet", partitioned + "status: {availableReplicas: 3}", true},
		{"StatefulSet", partitioned + "status: {updatedReplicas: 1, availableReplicas: 2}", true},
		{"StatefulSet", partitioned + "status: {updatedReplicas: 1, availableReplicas: 3}", false},
		{"DaemonSet", "", true},
		{"DaemonSet", "status: {observedGeneration: 2}", false},
		{"DaemonSet", "status: {desiredNumberScheduled: 2, updatedNumberScheduled: 1, numberAvailable: 2}", true},
		{"ReplicaSet", "status: {replicas: 1}", true},
		{"ReplicaSet", "status: {availableReplicas: 1}", false},
		{"ControllerRevision", "", false},
	} {
		if got := workloads.IsRollingOut(objectOf(t, "apps/v1 "+c.kind, c.fields)); got != c.want {
			t.Errorf("%s with %s: got %t", c.kind, c.fields, got)
		}
	}
}

func TestOnlyKubernetesOwnKindsAreWorkloads(t *testing.T) {
	for kind, want := range map[string]bool{"v1 Pod": true, "batch/v1 Job": true, "v1 Service": false, "example.org/v1 Deployment": false} {
		object := objectOf(t, kind, "")
		if got := workloads.Is(object.GroupVersionKind().GroupKind()); got != want || workloads.IsRollingOut(object) {
			t.Errorf("%s: is a workload: %t, rolls out: %t", kind, got, workloads.IsRollingOut(object))
		}
	}
}

func TestNoStrategyMakesAWorkloadReadyWithoutPods(t *testing.T) {
	const pods = "status: {observedGeneration: 2, replicas: 2, currentReplicas: 2, updatedReplicas: 2, readyReplicas: %d, availableReplicas: %[1]d, " +
		"desiredNumberScheduled: 2, currentNumberScheduled: 2, updatedNumberScheduled: 2, numberReady: %[1]d, numberAvailable: %[1]d, " +
		`conditions: [{type: Available, status: "True"}]}`
	for _, kind := range []string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"} {
		for _, spec := range []string{"paused: true", "updateStrategy: {type: OnDelete}", "updateStrategy: {rollingUpdate: {partition: 2}}"} {
			for ready := range 3 {
				object := objectOf(t, "apps/v1 "+kind, fmt.Sprintf("spec: {replicas: 2, %s}, %s", spec, fmt.Sprintf(pods, ready)))
				object.Object["status"].(map[string]any)["fullyLabeledReplicas"] = int64(2)
				if got := Of(Input{Object: object}); got.CountsAsReady() != (ready == 2) {
					t.Errorf("a %s with %s and %d ready Pods of 2: %+v", kind, spec, ready, got)
				}
			}
		}
	}
}

func TestAPendingClaimMayWaitForAPod(t *testing.T) {
	for phase, mayWait := range map[string]bool{"Pending": true, "Lost": false, "Bound": false} {
		got := Of(Input{Object: objectOf(t, "v1 PersistentVolumeClaim", "status: {phase: "+phase+"}")})
		if strings.Contains(got.Summary, "when a Pod uses the claim") != mayWait || got.CountsAsReady() != (phase == "Bound") {
			t.Errorf("a claim that is %s: %+v", phase, got)
		}
	}
}

func TestADeploymentWhoseNewPodStartsBlamesNoTermination(t *testing.T) {
	status := "spec: {replicas: 1}, status: {observedGeneration: 2, replicas: 2, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}"
	if got := Of(Input{Object: objectOf(t, "apps/v1 Deployment", status)}); got.CountsAsReady() || got.Summary != "earlier Pods are not replaced yet" {
		t.Errorf("got %+v", got)
	}
}
