package ui

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const isReady = `{type: Ready, status: "True"}`

func wantMarks[T any](t *testing.T, marksOf func(*T) []mark, cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		object := new(T)
		if err := yaml.UnmarshalStrict([]byte("{"+text+"}"), object); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, each := range marksOf(object) {
			got = append(got, string(each.Health)+" "+each.Text)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s has %q, want %s", text, got, want)
		}
	}
}

func TestABlueprintIsOnlyGreenIfNothingElseIsTrue(t *testing.T) {
	t.Parallel()
	ready := func(status string) string { return "status: {conditions: [" + isReady + "], " + status + "}" }
	beside := func(condition string) string { return "status: {conditions: [" + isReady + ", " + condition + "]}" }
	wantMarks[v1alpha1.ResourceGraphDefinition](t, blueprintMarks, map[string]string{
		ready("rollout: {state: Complete}"):    "healthy Ready",
		ready("rollout: {state: Progressing}"): "progressing Rollout progressing",
		ready("rollout: {state: Paused}"):      "ignored Rollout paused",
		ready("rollout: {state: Waiting}"):     "ignored Rollout waiting",
		ready("rollout: {state: Stopped}"):     "unhealthy Rollout stopped",

		ready("rollout: {state: Complete, failedConsumers: [{workspace: a}]}"): "unhealthy Rollout failed for 1 consumer",
		ready("rollout: {state: Paused}, notReady: {count: 2}"):                "progressing 2 instances not ready, ignored Rollout paused",
		ready("notReady: {count: 1, instances: [{reason: Recreated}]}"):        "unhealthy 1 instance not ready",

		ready("rollout: {state: Waiting, stages: [{name: test, state: Untried}]}"):                "progressing Stage test untried, ignored Rollout waiting",
		ready("rollout: {state: Complete, stages: [{name: last, state: Untried, instances: 1}]}"): "progressing Stage last untried",
		ready("rollout: {state: Complete, stages: [{name: last, state: Untried}]}"):               "healthy Ready",

		beside(`{type: Reconciling, status: "False"}`):                        "healthy Ready",
		beside(`{type: HostsReady, status: "False"}`):                         "unhealthy HostsReady=False",
		beside(`{type: InstancesHealthy, status: "False"}`):                   "unhealthy Instances have failed",
		beside(`{type: InstancesHealthy, status: "True", reason: RunFailed}`): "progressing Instances have warnings",

		`metadata: {deletionTimestamp: "2026-01-01T00:00:00Z"}, ` + ready(""):                       "progressing Deleting",
		`status: {conditions: [{type: Ready, status: "False"}, {type: Compiled, status: "False"}]}`: "unhealthy Not ready",

		"": "progressing Not ready yet",
	})
}

func TestAnOperationIsOnlyGreenIfNothingElseIsTrue(t *testing.T) {
	t.Parallel()
	beside := func(condition string) string { return "status: {conditions: [" + isReady + ", " + condition + "]}" }
	wantMarks[v1alpha1.Operation](t, operationMarks, map[string]string{
		beside(`{type: Throttled, status: "False"}`): "healthy Ready",
		beside(`{type: Throttled, status: "True"}`):  "progressing Throttled",
		beside(`{type: Overdue, status: "True"}`):    "unhealthy Overdue",

		"spec: {suspend: true}, " + beside(`{type: Failing, status: "True"}`): "unhealthy Failing, ignored Suspended",
	})
}

func TestAnUntriedStageIsNotGrey(t *testing.T) {
	t.Parallel()
	marksOf := func(stage *v1alpha1.StageStatus) []mark { return []mark{stageMark(stage.State)} }
	wantMarks(t, marksOf, map[string]string{
		"state: Untried":       "progressing Untried",
		"state: Progressing":   "progressing Progressing",
		"state: Complete":      "healthy Complete",
		"state: NeedsApproval": "ignored Needs approval",
		"state: Soaking":       "ignored Soaking",
		"":                     "ignored Pending",
	})
}
