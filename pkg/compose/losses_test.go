package compose_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestRecreatedDataIsAConditionUntilThatLossIsAcknowledged(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.write()
	lose := func(node string) *metav1.Condition {
		child := f.child(node)
		f.succeeds(f.client.CoreV1().ConfigMaps(child.Namespace).Delete(t.Context(), child.Name, metav1.DeleteOptions{}))
		f.settle()
		f.userWrites(nil)
		conditions, err := engine.StatusConditions(f.store.get())
		f.succeeds(err)
		return meta.FindStatusCondition(conditions, v1alpha1.ConditionDataRecreated)
	}
	if told := lose("note"); told != nil {
		t.Errorf("a child without data: %v", told)
	}
	for range 2 {
		told := lose("store")
		if told == nil {
			t.Fatal("nobody is told")
		}
		if ready := condition(t, f.store.get(), v1alpha1.ConditionReady); ready != "False" || condition(t, f.store.get(), v1alpha1.ConditionStalled) != "True" {
			t.Errorf("without its data, Ready is %s", ready)
		}
		_, token, _ := strings.Cut(told.Message, v1alpha1.AnnotationAcknowledgeDataLoss+"=")
		f.annotateInstance(v1alpha1.AnnotationAcknowledgeDataLoss, token)
		f.settle()
		if condition(t, f.store.get(), v1alpha1.ConditionDataRecreated) != "" || condition(t, f.store.get(), v1alpha1.ConditionReady) != "True" {
			t.Fatal("the condition stays")
		}
	}
}

const mounted = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {image: string}}
  resources:
  - id: store
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: store}}
  - id: server
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: server}, data: {volume: "${store.metadata.name}", image: "${schema.spec.image}"}}
  - id: note
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: note}, data: {image: "${schema.spec.image}"}}
`

func TestReadersOfDataThatSomebodyDeletesWaitWhileAFinalizerKeepsIt(t *testing.T) {
	for name, c := range map[string]struct{ declared, finalizer, reason, words, image string }{
		"a volume in use": {"holdsData: true", "kubernetes.io/pvc-protection", v1alpha1.ReasonDataBeingDeleted, "to Retain. Then delete the Pods", "1"},
		"other data":      {"holdsData: true", "example.org/hold", v1alpha1.ReasonDataBeingDeleted, "created again without its data", "1"},
		"a replaced volume": {
			"holdsData: true\n    updatePolicy: Replace", "kubernetes.io/pvc-protection", v1alpha1.ReasonDataBeingDeleted, "as long as Pods use it", "2",
		},
		"no data": {"holdsData: false", "example.org/hold", v1alpha1.ReasonWaitsForFinalizers, "will then be created again", "2"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, strings.Replace(mounted, "holdsData: true", c.declared, 1), map[string]any{"image": "1"})
			f.write()
			store := f.child("store")
			f.hold(store, c.finalizer)
			f.succeeds(f.client.CoreV1().ConfigMaps(store.Namespace).Delete(t.Context(), store.Name, metav1.DeleteOptions{}))
			f.userWrites(map[string]any{"image": "2"})
			if row := rows(t, f.store.get())["store"][0]; row.Reason != c.reason || !strings.Contains(row.Message, c.words) {
				t.Errorf("got %s: %s; want %s with %q", row.Reason, row.Message, c.reason, c.words)
			}
			if server, note := f.child("server").Data["image"], f.child("note").Data["image"]; server != c.image || note != "2" {
				t.Errorf("the reader has the image %s and the other child %s, want %s and 2", server, note, c.image)
			}

			f.hold(f.child("store"))
			f.settle()
			ready, image := condition(t, f.store.get(), v1alpha1.ConditionReady) == "True", f.child("server").Data["image"]
			if ready != (name == "no data") || image != "2" {
				t.Errorf("once it is gone, Ready is %t, and the reader has the image %s", ready, image)
			}
		})
	}
}

func TestChildrenFromAnEarlierNamespaceAreOnlyTakenBackOnRequest(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Orphan")
	first, second := f.store.get(), f.store.get()
	second.SetUID(instanceUID("second-" + f.consumerNamespace))
	f.succeeds(errors.Join(deletion.SetNamespace(first, "earlier"), deletion.SetNamespace(second, "present")))
	f.store.put(first)
	f.write()
	left := f.child("store").UID
	f.teardown()

	f.store.put(second)
	if status := f.refused(); status.Code != http.StatusConflict || !strings.Contains(status.Message, v1alpha1.AnnotationTakeBack+"=present") {
		t.Errorf("got %d: %s", status.Code, status.Message)
	}
	f.annotateInstance(v1alpha1.AnnotationTakeBack, "present")
	if f.write(); f.child("store").UID != left {
		t.Error("the child is not taken back")
	}
}

func TestALostGeneratedKeyIsALossToo(t *testing.T) {
	const login = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  resources:
  - {id: login, generate: {%s}, template: {apiVersion: v1, kind: Secret, metadata: {name: login}}}`
	f := newFixture(t, fmt.Sprintf(login, "password: {}"), map[string]any{"name": "a"})
	f.write()
	told := func() *metav1.Condition {
		f.settle()
		f.settle()
		conditions, err := engine.StatusConditions(f.store.get())
		f.succeeds(err)
		return meta.FindStatusCondition(conditions, v1alpha1.ConditionDataRecreated)
	}
	f.program = f.compile(fmt.Sprintf(login, "password: {}, token: {}"))
	if told() != nil {
		t.Fatal("a new key counts as lost")
	}
	for range 2 {
		f.patchChild("login", `{"data": {"password": null}}`)
		loss := told()
		if loss == nil || !strings.Contains(loss.Message, "rotate the password") {
			t.Fatalf("got %v", loss)
		}
		_, token, _ := strings.Cut(loss.Message, v1alpha1.AnnotationAcknowledgeDataLoss+"=")
		f.annotateInstance(v1alpha1.AnnotationAcknowledgeDataLoss, token)
		if told() != nil {
			t.Fatal("the condition stays")
		}
	}
}

func TestALossNamesTheStepsThatAreNotRepeated(t *testing.T) {
	const step = `
  - id: %s
    updatePolicy: RunOnce
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: %[1]s}, data: {of: "%s"}}`
	f := newFixture(t, mounted+fmt.Sprintf(step, "seed", "${store.metadata.name}")+fmt.Sprintf(step, "repeated", "${store.metadata.uid}")+
		fmt.Sprintf(step, "unrelated", "${note.metadata.name}"), map[string]any{"image": "a"})
	f.write()
	f.settle()
	repeated := f.uidOf("repeated")
	f.succeeds(f.client.CoreV1().ConfigMaps(f.consumerNamespace).Delete(t.Context(), "store", metav1.DeleteOptions{}))
	f.settle()
	f.settle()
	conditions, err := engine.StatusConditions(f.store.get())
	f.succeeds(err)
	if loss := meta.FindStatusCondition(conditions, v1alpha1.ConditionDataRecreated); loss == nil || !strings.Contains(loss.Message, `What resource "seed" did`) {
		t.Errorf("got %v", loss)
	}
	if f.uidOf("repeated") == repeated {
		t.Error("a step that reads the UID has not run again")
	}
}
