package compose_test

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// lostInstance has the children of an instance that the storage no longer has, and its file, which is not applied again yet.
func lostInstance(t *testing.T, blueprint string) *fixture {
	t.Helper()
	f := newFixture(t, blueprint, map[string]any{"size": "3", "note": "a"})
	f.write()
	f.replaceInstance()
	return f
}

func (f *fixture) expectNoHold() {
	f.Helper()
	if f.holdToken() != "" || condition(f.T, f.store.get(), "Ready") != "True" {
		f.Fatalf("it is held, or not ready: %v", f.store.get().Object["status"])
	}
}

func (f *fixture) expectHeldCreate() {
	f.Helper()
	before := f.providerVersions()
	warned := strings.Join(f.admit().Warnings, "\n")
	f.settle()
	if f.holdToken() == "" || !strings.Contains(warned, f.holdToken()) || f.providerVersions() != before {
		f.Fatalf("it is not held, and the create warns of %q: %v", warned, f.store.get().Object["status"])
	}
}

func TestALostInstanceIsHeldUntilItsBlueprintAgreesWithItsData(t *testing.T) {
	for name, older := range map[string]string{"another value": `, image: "15"`, "one field less": ""} {
		t.Run(name, func(t *testing.T) {
			f := lostInstance(t, sized)
			f.program = f.compile(strings.Replace(sized, `, image: "16"`, older, 1))
			f.program.Revision = 4
			f.expectHeldCreate()
			pending := v1alpha1.StatePending
			expectStates(t, f.store.get(), map[string]v1alpha1.State{"store": pending, "archive": pending, "note": pending})
			if got := engine.RevisionOf(f.store.get()); got != 4 {
				t.Errorf("it has the revision %d", got)
			}
			f.program = f.compile(sized)
			f.program.Revision = 5
			f.settle()
			f.expectNoHold()
		})
	}
}

func TestAnOutdatedFileChangesDataOnlyWhenItIsConfirmed(t *testing.T) {
	f := lostInstance(t, sized)
	f.change(map[string]any{"size": "1"})
	f.expectHeldCreate()
	preview := f.request()
	preview.DryRun, preview.Changes = true, true
	planned, err := f.composer.Preflight(t.Context(), preview)
	f.succeeds(err)
	if first := planned.Changes.Children[0]; first.Action != v1alpha1.ActionUpdate {
		t.Errorf("a plan shows %+v, want an update", first)
	}
	if f.apply().Again == 0 {
		t.Error("nothing would notice that the data is gone")
	}
	f.annotateInstance(v1alpha1.AnnotationConfirmRestore, f.holdToken())
	f.settle()
	f.expectNoHold()
	if got := f.child("store").Data["size"]; got != "1" {
		t.Errorf("the size is %s", got)
	}
}

func TestDeletingAnInstanceThatWasCreatedHeldLeavesTheData(t *testing.T) {
	f := lostInstance(t, sized)
	before := f.providerVersions()
	f.change(map[string]any{"size": "1"})
	f.expectHeldCreate()
	if !f.teardown() || f.providerVersions() != before {
		t.Errorf("the deletion waits, or has left %s of %s", f.providerVersions(), before)
	}
}

func TestOnlyAChangeOfDataHoldsALostInstance(t *testing.T) {
	const ofUID = `name: store, labels: {of: "db-${schema.metadata.uid}"},`
	f := lostInstance(t, strings.Replace(sized, "name: store,", ofUID, 1))
	f.change(map[string]any{"note": "b"})
	f.annotateInstance(v1alpha1.AnnotationProtected, "true")
	f.write()
	f.expectNoHold()

	lostInstance(t, strings.Replace(sized, `"16"`, `"${schema.metadata.uid}"`, 1)).expectHeldCreate()
}

func TestDataThatALostInstanceNoLongerPlansIsLeft(t *testing.T) {
	f := lostInstance(t, sized)
	f.program = f.compile(strings.Replace(sized, "id: archive", "id: archive\n    includeWhen: [\"${schema.spec.size == '1'}\"]", 1))
	f.write()
	f.settle()
	f.expectNoHold()
	if left := f.configMaps(f.providerNamespace); len(left) != 2 {
		t.Errorf("the data is %v", left)
	}
}

func TestALostInstanceRenewsNoPassword(t *testing.T) {
	f := newFixture(t, generating, rotation(2))
	f.write()
	password := f.password()
	f.replaceInstance()
	f.change(rotation(1))
	f.expectHeldCreate()
	f.userWrites(rotation(2))
	f.expectNoHold()
	f.expectPassword(password, "the latest file")
}

// gated has data with many defaults, and more data that waits for its status.
const gated = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: server
    readyWhen: ["${server.status.readyReplicas > 0}"]
    template:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: server}
      spec:
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec: {containers: [{name: db, image: db, ports: [{containerPort: 5432}]}]}
        volumeClaimTemplates:
        - metadata: {name: data}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1024Mi}}}
  - id: store
    target: provider
    holdsData: true
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: store, namespace: PROVIDER}
      data: {size: "${schema.spec.size}", servers: "${string(server.status.replicas)}"}
`

func (f *fixture) reportServers(ready int32) {
	f.Helper()
	sets := f.client.AppsV1().StatefulSets(f.consumerNamespace)
	set, err := sets.Get(f.Context(), "server", metav1.GetOptions{})
	f.succeeds(err)
	set.Status = appsv1.StatefulSetStatus{ObservedGeneration: set.Generation, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: ready, AvailableReplicas: ready}
	_, err = sets.UpdateStatus(f.Context(), set, metav1.UpdateOptions{})
	f.succeeds(err)
}

func TestDataBehindAReadyWhenHoldsALostInstance(t *testing.T) {
	f := newFixture(t, gated, map[string]any{"size": "3"})
	f.write()
	f.reportServers(1)
	f.settle()
	before := f.providerVersions()
	f.replaceInstance()
	f.change(map[string]any{"size": "1"})
	f.expectHeldCreate()

	f.replaceInstance()
	f.reportServers(0)
	f.write()
	f.reportServers(1)
	f.settle()
	if f.holdToken() == "" || f.providerVersions() != before {
		t.Fatalf("it is not held after the wait: %v", f.store.get().Object["status"])
	}
	grow(f)
	f.expectNoHold()
}

func TestValuesThatFunctionsPassThroughTheStatusHoldNoLostInstance(t *testing.T) {
	f, fn := newPipeline(t, produced, "data-a")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		endpoint, _, _ := unstructured.NestedString(call.Instance.Object, "status", "endpoint")
		answer.Objects["data-a"] = desiredMap("data-a", map[string]any{"endpoint": endpoint})
	})
	f.write()
	f.replaceInstance()
	f.write()
	f.expectNoHold()
	if got := f.child("volumes").Data["endpoint"]; got != "db:5432" {
		t.Errorf("the endpoint is %q", got)
	}
}
