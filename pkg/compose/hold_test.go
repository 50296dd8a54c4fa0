package compose_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// sized has data that follows its spec, other data that doesn't, and a child without data.
const sized = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string, note: string}}
  dataPolicy: {allowed: [Orphan, Retain]}
  resources:
  - id: store
    target: provider
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: store, namespace: PROVIDER}, data: {size: "${schema.spec.size}", image: "16"}}
  - id: archive
    target: provider
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: archive, namespace: PROVIDER}}
  - id: note
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: note}, data: {note: "${schema.spec.note}"}}
`

// userWrites is a user's update with the pass that follows. It returns the warnings of its preflight.
func (f *fixture) userWrites(spec map[string]any) string {
	f.Helper()
	before := f.store.get()
	f.change(spec)
	request := f.request()
	request.Before, request.Admission, request.Stored = before, true, true
	admitted, err := f.composer.Preflight(f.Context(), request)
	f.succeeds(err)
	f.store.put(admitted.Instance)
	f.settle()
	return strings.Join(admitted.Warnings, "\n")
}

func (f *fixture) succeeds(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) annotateInstance(key, value string) {
	instance := f.store.get()
	v1alpha1.Annotate(instance, key, value)
	f.store.put(instance)
}

func (f *fixture) holdToken() string {
	f.Helper()
	composition, err := engine.CompositionOf(f.store.get())
	f.succeeds(err)
	return composition.Hold
}

// restoredAfter is an instance from a backup that was made before something happened. No pass has seen it yet.
func restoredAfter(t *testing.T, later func(*fixture)) *fixture {
	t.Helper()
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.program.Revision = 1
	f.write()
	backup, program := f.store.get(), f.program
	later(f)
	f.store.put(backup)
	f.program = program
	return f
}

func grow(f *fixture) { f.userWrites(map[string]any{"size": "3"}) }

func (f *fixture) providerVersions() (versions string) {
	f.Helper()
	list, err := f.client.CoreV1().ConfigMaps(f.providerNamespace).List(f.Context(), metav1.ListOptions{})
	f.succeeds(err)
	for _, child := range list.Items {
		versions += child.Name + "@" + child.ResourceVersion + " "
	}
	return versions
}

// releaseTwice has the instance release its data, and then a successor that has taken it back.
func releaseTwice(f *fixture) {
	f.Helper()
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionOrphan))
	f.userWrites(nil)
	f.teardown()
	f.replaceInstance()
	f.write()
	f.teardown()
}

func TestARestoredInstanceNeitherChangesNorDeletesNewerData(t *testing.T) {
	retain := func(f *fixture) {
		f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Retain")
		f.userWrites(nil)
	}
	for name, later := range map[string]func(*fixture){
		"spec":   grow,
		"policy": retain,
		"release": func(f *fixture) {
			retain(f)
			f.teardown()
		},
		"protection": func(f *fixture) {
			f.annotateInstance(v1alpha1.AnnotationProtected, "true")
			f.userWrites(nil)
		},
		"revision": func(f *fixture) {
			f.program = f.compile(strings.Replace(sized, `"16"`, `"17"`, 1))
			f.program.Revision = 2
			f.settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := restoredAfter(t, later)
			before, restored := f.providerVersions(), f.store.get()
			if f.composer.IsCurrent(t.Context(), f.request()) {
				t.Error("it counts as current")
			}
			f.succeeds(f.composer.Mark(t.Context(), f.request()))
			if f.settle(); f.holdToken() == "" || condition(t, f.store.get(), "Stalled") != "True" || condition(t, f.store.get(), "Ready") != "False" {
				t.Errorf("it is not held: %v", f.store.get().Object["status"])
			}
			for _, deleted := range []*unstructured.Unstructured{f.store.get(), restored} { // after and before the first pass
				if f.store.put(deleted); !f.teardown() {
					t.Error("its deletion waits")
				}
				if now := f.providerVersions(); now != before {
					t.Errorf("the children are %s, want %s", now, before)
				}
			}
		})
	}
}

func TestDataThatASuccessorHasReleasedHoldsARestoredInstanceWithoutThePolicy(t *testing.T) {
	for _, key := range []string{v1alpha1.AnnotationDataPolicy, v1alpha1.AnnotationConfirmRestore} {
		f := restoredAfter(t, releaseTwice)
		before := f.providerVersions()
		f.succeeds(f.composer.Mark(t.Context(), f.request()))
		f.settle()
		if f.holdToken() == "" || f.providerVersions() != before {
			t.Fatalf("the hold is %q. The provider has %s, and had %s", f.holdToken(), f.providerVersions(), before)
		}
		values := map[string]string{v1alpha1.AnnotationDataPolicy: string(v1alpha1.DeletionOrphan), v1alpha1.AnnotationConfirmRestore: f.holdToken()}
		f.annotateInstance(key, values[key])
		f.userWrites(nil)
		f.expectNoHold()
		if owner := f.child("store").Labels[v1alpha1.LabelInstanceUID]; owner != string(f.store.get().GetUID()) {
			t.Errorf("after %s, the data belongs to %q", key, owner)
		}
	}
}

func TestWritesDoNotHideARestoreUntilOneIsTheLatestState(t *testing.T) {
	f := restoredAfter(t, grow)
	for _, note := range []string{"b", "c", "d"} {
		if warned := f.userWrites(map[string]any{"note": note}); !strings.Contains(warned, v1alpha1.AnnotationConfirmRestore+"="+f.holdToken()) {
			t.Errorf("the write warns of %q", warned)
		}
	}
	if size, note := f.child("store").Data["size"], f.child("note").Data["note"]; size != "3" || note != "a" {
		t.Errorf("a held instance has written size %s and note %s", size, note)
	}
	if grow(f); f.holdToken() != "" || f.child("note").Data["note"] != "d" || condition(t, f.store.get(), "Stalled") != "" {
		t.Errorf("the hold lasts: %v", f.store.get().Object["status"])
	}
	if f.userWrites(map[string]any{"size": "2"}); f.child("store").Data["size"] != "2" {
		t.Error("the next change is not applied")
	}
}

func TestThePlanOfAHeldInstanceIsThatOfItsConfirmation(t *testing.T) {
	f := restoredAfter(t, grow)
	f.settle()
	request := f.request()
	request.Before, request.Admission, request.Stored, request.DryRun, request.Changes = f.store.get(), true, true, true, true
	result, err := f.composer.Preflight(t.Context(), request)
	f.succeeds(err)
	if got := result.Changes.Children; len(got) != 1 || got[0].ID != "store" || got[0].Anyway ||
		!strings.Contains(got[0].Message, "confirm") || !strings.Contains(got[0].Message, "holds data") {
		t.Errorf("the plan has %+v", got)
	}
}

func TestAConfirmationEndsOneHold(t *testing.T) {
	f := restoredAfter(t, grow)
	f.annotateInstance(v1alpha1.AnnotationConfirmRestore, "true")
	if f.settle(); f.holdToken() == "" {
		t.Fatal("any value confirms")
	}
	f.annotateInstance(v1alpha1.AnnotationConfirmRestore, f.holdToken())
	if f.settle(); f.holdToken() != "" || f.child("store").Data["size"] != "1" {
		t.Fatal("the confirmed state is not applied")
	}
	backup := f.store.get()
	grow(f)
	f.store.put(backup)
	if f.settle(); f.holdToken() == "" || f.child("store").Data["size"] != "3" {
		t.Error("the confirmation counts for the next restore")
	}
}

func TestOnlyItsOwnCounterHoldsAnInstance(t *testing.T) {
	for _, mark := range []string{"", "other/99/1", "other/99/9999999999", "UID/many/1", "UID/9223372036854775807/1"} {
		f := restoredAfter(t, grow)
		child := f.child("store")
		child.Annotations[v1alpha1.AnnotationCounter] = strings.Replace(mark, "UID", string(f.store.get().GetUID()), 1)
		_, err := f.client.CoreV1().ConfigMaps(child.Namespace).Update(t.Context(), child, metav1.UpdateOptions{})
		f.succeeds(err)
		if f.settle(); f.holdToken() != "" {
			t.Errorf("%q holds it", mark)
		}
	}
}
