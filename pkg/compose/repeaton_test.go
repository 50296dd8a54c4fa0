package compose_test

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const repeating = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {image: string, setting: string, attempt: string}}
  resources:
  - id: job
    target: host
    updatePolicy: RunOnce
    %s
    readyWhen: ["${job.status.succeeded > 0}"]
    template:
      apiVersion: batch/v1
      kind: Job
      metadata: {name: job, namespace: PROVIDER}
      spec: {template: {spec: {restartPolicy: Never, containers: [{name: job, image: "${schema.spec.image}", args: ["${schema.spec.setting}"]}]}}}
  - id: app
    after: [job]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {setting: "${schema.spec.setting}"}}
`

const onImageAndAttempt = `repeatOn: "${schema.spec.image} ${schema.spec.attempt}"`

// runs tells new Jobs from earlier ones.
type runs struct {
	*fixture
	seen sets.Set[types.UID]
}

func newRuns(t *testing.T, option string) runs {
	t.Helper()
	t.Parallel()
	r := runs{newFixture(t, fmt.Sprintf(repeating, option), map[string]any{"image": "1", "setting": "a", "attempt": "1"}), sets.New[types.UID]("")}
	r.expect(nil, true)
	return r
}

func (r runs) expect(change map[string]any, isRepeated bool) {
	r.Helper()
	r.change(change)
	r.write()
	r.apply()
	uid := r.uidOf("job")
	if r.seen.Has(uid) == isRepeated {
		r.Fatalf("after %v, the Job is %q, and the earlier ones are %v", change, uid, r.seen)
	}
	r.seen.Insert(uid)
	if !isRepeated {
		expectStates(r.T, r.store.get(), map[string]v1alpha1.State{"job": v1alpha1.StateReady, "app": v1alpha1.StateReady})
		r.expectOnlyReads()
		if _, planned := r.changes(); len(planned) > 0 {
			r.Errorf("after %v, the plan is %v", change, planned)
		}
	}
}

func TestOnlyRepeatOnRepeatsARunThatHasSucceeded(t *testing.T) {
	r := newRuns(t, onImageAndAttempt)
	r.expect(map[string]any{"setting": "while it runs"}, true)
	r.patchChild("job", failed, "status")
	r.expect(map[string]any{"setting": "after its failure"}, true)
	r.patchChild("job", succeeded, "status")
	r.expect(map[string]any{"setting": "b"}, false)
	r.expect(map[string]any{"attempt": "2"}, true)
	r.patchChild("job", succeeded, "status")
	r.apply()
	r.deleteChild("job")
	r.expect(map[string]any{"setting": "c"}, false)
	if got := r.child("app").Data["setting"]; got != "c" {
		t.Errorf("its dependent has the setting %s", got)
	}
	r.expect(map[string]any{"image": "2"}, true)
}

func TestAddingOrRemovingRepeatOnRepeatsNothing(t *testing.T) {
	r := newRuns(t, "")
	r.patchChild("job", succeeded, "status")
	r.apply()
	r.program = r.compile(fmt.Sprintf(repeating, onImageAndAttempt))
	r.expect(nil, false)
	r.expect(map[string]any{"setting": "b"}, false)
	r.program = r.compile(fmt.Sprintf(repeating, ""))
	r.expect(nil, false)
	r.expect(map[string]any{"setting": "c"}, true)

	r.patchChild("job", succeeded, "status")
	r.apply()
	r.program = r.compile(fmt.Sprintf(repeating, onImageAndAttempt))
	r.expect(map[string]any{"setting": "d"}, true)
}
