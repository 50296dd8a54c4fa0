package compose_test

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const behindAGate = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec: {image: string, replicas: integer, wait: boolean, users: "[]string"}
    status: {running: "${web.status.replicas}"}
  resources:
  - id: gate
    readyWhen: ["${gate.spec.externalName == 'open'}"]
    template: {apiVersion: v1, kind: Service, metadata: {name: gate}, spec: {type: ExternalName, externalName: "${schema.spec.wait ? 'shut' : 'open'}"}}
  - id: logins
    forEach: [{user: "${schema.spec.users}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "login-${user}"}, data: {server: "${gate.metadata.name}"}}
  - id: web
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: ${schema.spec.replicas}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            containers:
            - {name: web, image: "${schema.spec.image}", args: ["${gate.metadata.name}"], envFrom: [{configMapRef: {name: "${logins[0].metadata.name}"}}]}
`

func newHeldBack(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	f := newFixture(t, behindAGate, map[string]any{"image": "1", "replicas": int64(1), "wait": false, "users": []any{"app", "ann", "bob"}})
	f.write()
	f.finishRollout(1)
	f.succeeds(f.update(map[string]any{"image": "2", "wait": true}))
	return f
}

func TestAHeldBackWorkloadIsObservedAndScaled(t *testing.T) {
	f := newHeldBack(t)
	if got := f.statusField("running"); got != int64(1) {
		t.Errorf("status.running is %v", got)
	}
	warnings := f.userWrites(map[string]any{"replicas": int64(3)})
	if !strings.Contains(warnings, "Only its replicas follow the spec") {
		t.Errorf("the warnings are %s", warnings)
	}
	expect := func(replicas int32, image string) {
		t.Helper()
		if spec := f.deployment().Spec; *spec.Replicas != replicas || spec.Template.Spec.Containers[0].Image != image {
			t.Errorf("got %d replicas of %s, want %d of %s", *spec.Replicas, spec.Template.Spec.Containers[0].Image, replicas, image)
		}
	}
	expect(3, "1")
	f.expectOnlyReads()
	f.succeeds(f.update(map[string]any{"image": "1", "replicas": int64(1), "wait": false}))
	expect(1, "1")
}

func TestARemovedMemberGoesWhileItsListWaitsUnlessPodsNameIt(t *testing.T) {
	f := newHeldBack(t)
	f.succeeds(f.update(map[string]any{"users": []any{"ann"}}))
	f.expectChildren(0, "login-ann", "login-app")
	if kept := rows(t, f.store.get())["logins"]; kept[0].Reason != v1alpha1.ReasonKeptForWorkloads && kept[1].Reason != v1alpha1.ReasonKeptForWorkloads {
		t.Errorf("the rows are %+v", kept)
	}
	f.succeeds(f.update(map[string]any{"wait": false}))
	f.finishRollout(1)
	f.expectChildren(0, "login-ann")
}

func TestARemovedMemberThatOldPodsNameStaysForTheirRollout(t *testing.T) {
	f := newHeldBack(t)
	f.userWrites(map[string]any{"wait": false})
	f.finishRollout(1)
	f.userWrites(map[string]any{"users": []any{"ann"}})
	f.finishRollout(0)
	f.expectChildren(0, "login-ann", "login-app")
	f.finishRollout(1)
	f.expectChildren(0, "login-ann")
}
