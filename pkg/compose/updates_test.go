package compose_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
)

func migration(options string) string {
	return only(`
  - {id: job, target: host, ` + options + `, template: {apiVersion: batch/v1, kind: Job, metadata: {name: x, namespace: PROVIDER, labels: {try: "${schema.spec.?token}"}},
      spec: {template: {spec: {restartPolicy: Never, containers: [{name: run, image: "${schema.spec.value}", resources: {limits: {cpu: 1}}}]}}}}}
  - id: app
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {image: "${job.spec.template.spec.containers[0].image}"}}`)
}

const (
	runOnce   = `updatePolicy: RunOnce, readyWhen: ["${job.status.succeeded > 0}"]`
	succeeded = `{"status":{"succeeded":1,"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T00:00:01Z","conditions":[
		{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True","message":"on node-17"}]}}`
	failed = `{"status":{"failed":1,"startTime":"2026-01-01T00:00:00Z","conditions":[{"type":"FailureTarget","status":"True"},{"type":"Failed","status":"True"}]}}`
)

func (f *fixture) uidOf(node string) types.UID {
	f.Helper()
	if _, live := f.live(node); live != nil {
		return live.GetUID()
	}
	return ""
}

func (f *fixture) expectRefusal(part string) metav1.Status {
	f.Helper()
	status := f.refused()
	if status.Code != http.StatusUnprocessableEntity || !strings.Contains(status.Message, part) {
		f.Errorf("got %d %q, want 422 with %q", status.Code, status.Message, part)
	}
	return status
}

func TestAnImmutableFieldIsNamedInShort(t *testing.T) {
	f := newFixture(t, migration("updatePolicy: InPlace"), map[string]any{"value": "one"})
	f.write()
	f.change(map[string]any{"value": "two"})
	if status := f.expectRefusal("spec.template: Invalid value: field is immutable (the blueprint doesn't set updatePolicy: Replace, which would delete the child and create it again)"); len(status.Message) > 300 {
		t.Errorf("the message is long: %s", status.Message)
	}
}

func TestAChildIsOnlyReplacedIfItMustAndCanBe(t *testing.T) {
	f := newFixture(t, migration("updatePolicy: Replace"), map[string]any{"value": "one"})
	f.write()
	first := f.uidOf("job")
	f.change(map[string]any{"token": "mutable"})
	f.write()
	f.change(map[string]any{"value": ""})
	f.expectRefusal("image: Required value")
	if result, err := f.composer.Apply(t.Context(), f.request(), f.store); err != nil || result.Err == nil {
		t.Errorf("an invalid successor: got %v, %v", result, err)
	}
	f.change(map[string]any{"value": "two"})
	f.expectPlanned(v1alpha1.ActionReplace, "data.image")
	if f.uidOf("job") != first {
		t.Fatal("the Job was replaced too early")
	}

	f.patchChild("job", `{"metadata":{"finalizers":["example.org/hold"]}}`)
	f.write()
	expectStates(t, f.store.get(), map[string]v1alpha1.State{"job": v1alpha1.StatePending, "app": v1alpha1.StateReady})
	f.patchChild("job", `{"metadata":{"finalizers":null}}`)
	f.apply()
	if uid := f.uidOf("job"); uid == first || uid == "" || f.child("app").Data["image"] != "two" {
		t.Errorf("the Job has the UID %q, and its dependent %v", uid, f.child("app").Data)
	}
	f.expectOnlyReads()
}

func TestDataIsOnlyReplacedOnRequest(t *testing.T) {
	const data = "updatePolicy: Replace, holdsData: true"
	edit := func(options string, allowed map[string]int64) func(*fixture) compose.Request {
		return func(f *fixture) compose.Request {
			f.program = f.compile(strings.Replace(migration(options), "Never", "OnFailure", 1))
			f.program.Revision, f.program.AllowDataLoss = 2, allowed
			return f.request()
		}
	}
	update := func(f *fixture) compose.Request {
		before := f.store.get()
		f.change(map[string]any{"value": "two"})
		request := f.request()
		request.Before = before
		return request
	}
	for name, test := range map[string]struct {
		options string
		change  func(*fixture) compose.Request
		refusal string
	}{
		"an update":                    {data, update, ""},
		"an update of a retained one":  {data + ", deletionPolicy: Retain", update, "its policy is Retain"},
		"an edit":                      {data, edit(data, nil), "it holds data"},
		"an edit that denies the data": {data, edit("updatePolicy: Replace", nil), "it holds data"},
		"an edit that may lose it":     {data, edit(data, map[string]int64{"job": 2}), ""},
		"an update during an edit":     {data, func(f *fixture) compose.Request { edit(data, nil)(f); return update(f) }, "it holds data"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, migration(test.options), map[string]any{"value": "one"})
			f.write()
			first := f.uidOf("job")
			admitted, err := f.composer.Preflight(t.Context(), test.change(f))
			if (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
				t.Fatalf("got %v, want %q", err, test.refusal)
			}
			if err == nil {
				if f.store.put(admitted.Instance); len(admitted.Warnings) != 1 {
					t.Errorf("got the warnings %q", admitted.Warnings)
				}
			}
			if _, err := f.composer.Apply(t.Context(), f.request(), f.store); err != nil {
				t.Fatal(err)
			}
			if uid := f.uidOf("job"); uid == "" || (uid == first) != (test.refusal != "") {
				t.Errorf("the UID was %s, and is %q", first, uid)
			}
		})
	}
}

func TestAFinishedRunStaysDoneUntilItsTemplateChanges(t *testing.T) {
	f := newFixture(t, migration(runOnce), map[string]any{"value": "one"})
	for _, image := range []string{"one", "two", "one"} {
		f.change(map[string]any{"value": image})
		f.write()
		expectStates(t, f.store.get(), map[string]v1alpha1.State{"job": v1alpha1.StateApplied, "app": v1alpha1.StatePending})
		f.expectOnlyReads()
		f.patchChild("job", succeeded, "status")
		f.deleteChild("job") // before krop has seen it finish
		for _, pass := range []func() *compose.Result{f.apply, f.apply, f.admit, f.apply} {
			expectStates(t, pass().Instance, map[string]v1alpha1.State{"job": v1alpha1.StateReady, "app": v1alpha1.StateReady})
		}
		f.expectOnlyReads()
		if _, planned := f.changes(); f.uidOf("job") != "" || f.child("app").Data["image"] != image || len(planned) > 0 {
			t.Fatalf("Job %q, dependent %v, plan %v", f.uidOf("job"), f.child("app").Data, planned)
		}
	}
	if status := fmt.Sprint(f.store.get().Object["status"]); strings.Contains(status, "node-17") {
		t.Errorf("the consumer sees a message from the host: %s", status)
	}
}

func TestAnInterruptedRunIsRepeatedAndAFailedOneIsNot(t *testing.T) {
	f := newFixture(t, migration(runOnce), map[string]any{"value": "one"})
	f.write()
	runs := sets.New(f.uidOf("job"), "")
	expectNewRun := func(why string) {
		t.Helper()
		if runs.Has(f.uidOf("job")) {
			t.Fatalf("no new run %s", why)
		}
		runs.Insert(f.uidOf("job"))
	}
	f.deleteChild("job")
	f.apply()
	f.apply()
	expectNewRun("after the deletion of a running one")
	f.change(map[string]any{"token": "again"})
	f.write()
	expectNewRun("for another label")

	f.patchChild("job", failed, "status")
	f.apply()
	f.deleteChild("job")
	if f.uidOf("job") != "" {
		t.Fatal("a finished Job is still held")
	}
	expectStates(t, f.apply().Instance, map[string]v1alpha1.State{"job": v1alpha1.StateUnhealthy, "app": v1alpha1.StatePending})
	f.expectOnlyReads()
}

func TestARenamedRunIsNotRepeated(t *testing.T) {
	f := newFixture(t, migration("updatePolicy: RunOnce"), map[string]any{"value": "one"})
	f.write()
	first := f.uidOf("job")
	f.program = f.compile(strings.NewReplacer("id: job", "id: run, previousId: job", "${job", "${run").Replace(migration("updatePolicy: RunOnce")))
	f.write()
	if _, job := f.live("run"); job.GetUID() != first || !slices.Contains(job.GetFinalizers(), v1alpha1.FinalizerRun) {
		t.Errorf("got %v, want the same running Job", job)
	}
}

func TestARunningJobDoesNotHoldItsInstance(t *testing.T) {
	for policy, left := range map[string]int{"Delete": 0, "Orphan": 1} {
		f := newFixture(t, migration(runOnce+", deletionPolicy: "+policy), map[string]any{"value": "one"})
		f.write()
		client, _ := f.live("job")
		f.teardown()
		jobs, err := client.List(t.Context(), metav1.ListOptions{})
		if err != nil || len(jobs.Items) != left || left > 0 && len(jobs.Items[0].GetFinalizers()) > 0 {
			t.Errorf("%s: got %v, %v", policy, jobs, err)
		}
	}
}

func TestOwnersInTemplates(t *testing.T) {
	const owned = `metadata: {name: %s, creationTimestamp: null, uid: printed, resourceVersion: "7", ownerReferences: [
        {apiVersion: v1, kind: ConfigMap, name: "${first.metadata.name}", uid: "${first.metadata.uid}"},
        {apiVersion: "${schema.apiVersion}", kind: "${schema.kind}", name: "${schema.metadata.name}", uid: "${schema.metadata.uid}"}]}`
	f := newFixture(t, only(fmt.Sprintf(`
  - {id: first, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: first}}}
  - {id: plain, template: {apiVersion: v1, kind: ConfigMap, `+owned+`}}
  - {id: data, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, `+owned+`}}`, "plain", "data")), map[string]any{})
	f.composer = compose.New(f.planes, unaccepted(""))
	f.write()
	for range 2 {
		for node, want := range map[string][]types.UID{"plain": {f.uidOf("first"), "binding"}, "data": {"binding"}} {
			got := sets.New[types.UID]()
			for _, owner := range f.child(node).OwnerReferences {
				got.Insert(owner.UID)
			}
			if !got.Equal(sets.New(want...)) {
				t.Errorf("%s has the owners %v, want %v", node, got, want)
			}
		}
		f.expectOnlyReads()
		f.deleteChild("first")
		f.apply()
	}
	if len(f.program.Warnings) != 3 {
		t.Errorf("got %v, want a warning for each reference that is left out", f.program.Warnings)
	}
}

func TestARunThatIsTakenBackIsRepeatedOnlyForAnotherTemplate(t *testing.T) {
	for image, repeated := range map[string]bool{"one": false, "two": true} {
		f := newFixture(t, migration(runOnce), map[string]any{"value": "one"})
		restored := f.store.get()
		f.write()
		first := f.uidOf("job")
		restored.SetUID(instanceUID("again"))
		f.store.put(restored)
		f.change(map[string]any{"value": image})
		f.write()
		if uid := f.uidOf("job"); uid == "" || (uid != first) != repeated {
			t.Errorf("image %s: the UID was %s, and is %q", image, first, uid)
		}
	}
}

func TestAJobThatIsCleanedUpSuggestsRunOnce(t *testing.T) {
	for options, want := range map[string]int{"updatePolicy: Replace": 1, runOnce: 0} {
		f := newFixture(t, strings.Replace(migration(options), "spec: {template:", "spec: {ttlSecondsAfterFinished: 0, template:", 1), nil)
		if got := strings.Count(fmt.Sprint(f.program.Warnings), "set updatePolicy: RunOnce"); got != want {
			t.Errorf("%s: got the warnings %v", options, f.program.Warnings)
		}
	}
}

func TestAnInstanceIsNotReadyBetweenItsUpdateAndThatOfItsChild(t *testing.T) {
	f := newFixture(t, only(`
  - {id: changed, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: changed}, data: {value: "${schema.spec.value}"}}}
  - {id: same, template: {apiVersion: v1, kind: Secret, metadata: {name: same}, stringData: {value: constant}}}`), map[string]any{"value": "one"})
	f.write()
	f.change(map[string]any{"token": "unused"})
	if stored := f.admit().Instance; condition(t, stored, v1alpha1.ConditionReady) != "True" {
		t.Error("an update that changes no child has ended Ready")
	}
	f.change(map[string]any{"value": "two"})
	stored := f.admit().Instance
	expectStates(t, stored, map[string]v1alpha1.State{"changed": v1alpha1.StatePending, "same": v1alpha1.StateReady})
	if ready := condition(t, stored, v1alpha1.ConditionReady); ready != "False" {
		t.Errorf("Ready is %s while the child has the old value", ready)
	}
	if ready := condition(t, f.apply().Instance, v1alpha1.ConditionReady); ready != "True" {
		t.Errorf("Ready is %s after the child was written", ready)
	}
}
