package compose_test

import (
	"fmt"
	"slices"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const withRenamedInput = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {release: string, wanted: boolean, wait: boolean}}
  resources:
  - id: config
    includeWhen: ["${schema.spec.wanted}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "config-${schema.spec.release}"}}
  - id: notes
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "notes-${schema.spec.release}"}}
  - id: list
    forEach: [{release: "${[schema.spec.release]}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "list-${release}"}}
  - id: gate
    readyWhen: ["${gate.spec.type == 'ExternalName' && gate.spec.externalName == 'open'}"]
    template: {apiVersion: v1, kind: Service, metadata: {name: "gate-${schema.spec.release}"}, spec: {type: ExternalName, externalName: "${schema.spec.wait ? 'shut' : 'open'}"}}
  - id: web
    after: [notes]
    optional: [config]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            containers:
            - {name: web, image: web, args: ["${schema.spec.wanted ? config.metadata.name : 'none'}", "${list[0].metadata.name}", "${gate.metadata.name}"]}
`

func newRenaming(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	f := newFixture(t, withRenamedInput, map[string]any{"release": "a", "wanted": true, "wait": false})
	f.write()
	f.finishRollout(1)
	return f
}

// finishRollout reports one Pod, of which so many have the present spec.
func (f *fixture) finishRollout(updated int) {
	f.Helper()
	f.patchChild("web", fmt.Sprintf(`{"status":{"observedGeneration":%d,"replicas":1,"updatedReplicas":%d,"readyReplicas":1,"availableReplicas":1,
		"conditions":[{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`,
		f.deployment().Generation, updated), "status")
	f.reconcile()
}

func (f *fixture) release(name string) {
	f.Helper()
	f.succeeds(f.update(map[string]any{"release": name}))
}

func TestARenamedConfigMapStaysUntilItsReaderHasMovedOn(t *testing.T) {
	f := newRenaming(t)
	f.succeeds(f.update(map[string]any{"release": "b", "wait": true}))
	f.expectChildren(0, "config-a", "config-b", "list-b", "notes-b")
	if gates := rows(t, f.store.get())["gate"]; len(gates) != 1 {
		t.Errorf("a child that may block its successor stays: %+v", gates)
	}
	f.succeeds(f.update(map[string]any{"wait": false}))
	f.patchChild("web", `{"spec":{"paused":true}}`)
	f.finishRollout(0)
	f.expectChildren(0, "config-a", "config-b", "list-b", "notes-b")
	if old := rows(t, f.store.get())["config"][1]; old.State != v1alpha1.StateReady || old.Reason != v1alpha1.ReasonKeptForWorkloads {
		t.Errorf("the old one is %+v", old)
	}
	f.expectOnlyReads()
	f.finishRollout(1)
	f.expectChildren(0, "config-b", "list-b", "notes-b")
}

func TestTheGenerationThatServesStaysWithAFewLaterOnes(t *testing.T) {
	f := newRenaming(t)
	first := f.uidOf("config")
	for _, release := range []string{"b", "c", "d", "e", "f"} {
		f.release(release)
	}
	f.expectChildren(0, "config-a", "config-d", "config-e", "config-f", "list-f", "notes-f")
	f.release("a")
	if f.uidOf("config") != first {
		t.Error("the rollback has created its ConfigMap again")
	}
	f.finishRollout(1)
	f.expectChildren(0, "config-a", "list-a", "notes-a")
}

func TestConfigMapsThatAreSwitchedOffStayForOldPodsButNotForADeletion(t *testing.T) {
	f := newRenaming(t)
	f.release("b")
	f.succeeds(f.update(map[string]any{"wanted": false}))
	f.expectChildren(0, "config-a", "config-b", "list-b", "notes-b")
	f.finishRollout(1)
	f.expectChildren(0, "list-b", "notes-b")
	f.succeeds(f.update(map[string]any{"wanted": true}))
	f.release("c")
	if !f.teardown() {
		t.Error("the deletion waits")
	}
	f.expectChildren(0)
}

func TestThePlanShowsARenamedConfigMapAsReplaced(t *testing.T) {
	f := newRenaming(t)
	f.change(map[string]any{"release": "b"})
	if _, planned := f.changes(); !slices.Contains(planned, "config Replace config-b") {
		t.Errorf("the plan is %v", planned)
	}
}

func TestARenamedServiceStaysForThePodsThatHaveItsAddress(t *testing.T) {
	const blueprint = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {release: string}}
  resources:
  - {id: api, template: {apiVersion: v1, kind: Service, metadata: {name: "api-${schema.spec.release}"}, spec: {ports: [{port: 80}]}}}
  - {id: unread, template: {apiVersion: v1, kind: Service, metadata: {name: "unread-${schema.spec.release}"}, spec: {ports: [{port: 80}]}}}
  - {id: config, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: config}, data: {api: "${api.metadata.name}"}}}
  - id: web
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web, args: ["%s"]}]}}
`
	for _, read := range []string{"${api.metadata.name}", "${config.data.api}"} {
		t.Run(read, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, fmt.Sprintf(blueprint, read), map[string]any{"release": "a"})
			f.write()
			f.finishRollout(1)
			f.release("b")
			for updated, want := range []int{2, 1} {
				f.finishRollout(updated)
				if all := rows(t, f.store.get()); len(all["api"]) != want || len(all["unread"]) != 1 {
					t.Errorf("with %d new Pods, the Services are %+v and %+v", updated, all["api"], all["unread"])
				}
			}
		})
	}
}

func TestARenamedConfigMapStaysForTheActiveRunOfACronJob(t *testing.T) {
	t.Parallel()
	f := newFixture(t, `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {release: string}}
  resources:
  - {id: config, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "config-${schema.spec.release}"}}}
  - id: report
    template:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: report}
      spec:
        schedule: "@daily"
        jobTemplate: {spec: {template: {spec: {restartPolicy: OnFailure, containers: [{name: run, image: run, args: ["${config.metadata.name}"]}]}}}}
`, map[string]any{"release": "a"})
	f.write()
	f.patchChild("report", `{"status":{"active":[{"kind":"Job","name":"report-1"}]}}`, "status")
	f.release("b")
	f.expectChildren(0, "config-a", "config-b")
	f.patchChild("report", `{"status":{"active":null}}`, "status")
	f.reconcile()
	f.expectChildren(0, "config-b")
}
