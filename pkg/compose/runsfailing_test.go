package compose_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload"
)

const scheduled = `
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: Database, spec: {note: boolean}}
  defaultTarget: host
  resources:
  - id: note
    includeWhen: ["${schema.spec.note}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: PROVIDER, name: note}}
  - id: backup
    template:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {namespace: PROVIDER, name: backup}
      spec:
        schedule: "@daily"
        jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}
`

// runs reports a run that begins so many hours after the CronJob was written. job is empty if it has ended.
func (f *fixture) runs(hours int, job string, hasSucceeded bool) {
	f.Helper()
	began := time.Now().Add(time.Duration(hours) * time.Hour).UTC().Format(time.RFC3339)
	status := fmt.Sprintf(`"lastScheduleTime": %q, "active": null`, began)
	if job != "" {
		status = fmt.Sprintf(`"lastScheduleTime": %q, "active": [{"name": %q}]`, began, job)
	}
	if hasSucceeded {
		status += fmt.Sprintf(`, "lastSuccessfulTime": %q`, began)
	}
	f.patchChild("backup", `{"status": {`+status+`}}`, "status")
}

// expectRuns makes a pass, with a cause if the Pods were checked. It returns how many children are to be checked.
func (f *fixture) expectRuns(failure string, checked ...workload.Cause) int {
	f.Helper()
	request := f.request()
	for _, cause := range checked {
		_, live := f.live("backup")
		request.Causes = workload.Causes{workload.VersionOf(live): cause}
	}
	applied, err := f.composer.Apply(f.Context(), request, f.store)
	f.succeeds(err)
	request.Instance = applied.Instance
	_, err = f.composer.Prune(f.Context(), request, applied.Plan, f.store)
	f.succeeds(err)
	instance := f.store.get()
	row, isFailing := rows(f.T, instance)["backup"][0], condition(f.T, instance, v1alpha1.ConditionRunsFailing) == "True"
	if !engine.IsReady(instance) || isFailing != (failure != "") || !strings.Contains(row.Message, failure) {
		f.Errorf("want a ready instance that reports %q, got %v", failure, instance.Object["status"])
	}
	return len(applied.Unready.Children)
}

func TestAFailedRunIsAConditionUntilAnotherSucceeds(t *testing.T) {
	f := newFixture(t, scheduled, map[string]any{"note": true})
	f.write()
	f.expectRuns("")
	f.runs(-1, "", false) // before the present spec
	f.expectRuns("")
	f.runs(1, "", false)
	if polled := f.expectRuns("has not succeeded"); polled != 0 {
		t.Error("the Pods of a run that has ended are polled")
	}
	f.change(map[string]any{"note": false}) // so that the pass prunes
	f.expectRuns("has not succeeded")
	f.runs(2, "second", false)
	f.expectRuns("has not succeeded", workload.Cause{})
	f.runs(2, "", true)
	f.expectRuns("")
}

func TestARunThatCannotStartIsAConditionWithItsCause(t *testing.T) {
	f := newFixture(t, scheduled, map[string]any{"note": false})
	f.write()
	f.runs(1, "first", false)
	if polled := f.expectRuns(""); polled != 1 {
		t.Errorf("%d children are polled", polled)
	}
	f.expectRuns("", workload.Cause{Reason: v1alpha1.ReasonPodWaiting, Summary: "a Pod is slow"})
	f.expectRuns(crash.Summary, crash)
	f.expectRuns(crash.Summary) // as after a restart
	f.runs(-1, "first", false)
	f.expectRuns("delete the Job first", crash)
	f.expectRuns("", workload.Cause{})
}
