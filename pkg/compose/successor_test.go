package compose_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// createAgain deletes the instance with a data policy, and writes a new one of its name. after is how much later that one's clock is.
func (f *fixture) createAgain(policy v1alpha1.DeletionPolicy, after time.Duration, size string) {
	f.Helper()
	next := withoutStatus(f.store.get())
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(policy))
	f.userWrites(nil)
	for !f.teardown() {
		f.succeeds(f.Context().Err())
	}
	next.SetUID(instanceUID(string(next.GetUID())))
	next.SetCreationTimestamp(metav1.NewTime(next.GetCreationTimestamp().Add(after)))
	f.store.put(next)
	f.change(map[string]any{"size": size})
	f.write()
}

func TestARestoredInstanceDoesNotTurnBackTheChildrenOfItsSuccessor(t *testing.T) {
	for name, later := range map[string]func(*fixture){
		"new children":        func(f *fixture) { f.createAgain(v1alpha1.DeletionDelete, time.Hour, "3") },
		"children taken back": func(f *fixture) { f.createAgain(v1alpha1.DeletionOrphan, time.Hour, "3") },
		"children released": func(f *fixture) {
			f.createAgain(v1alpha1.DeletionDelete, time.Hour, "3")
			f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Orphan")
			f.userWrites(nil)
			f.teardown()
		},
		"a protection": func(f *fixture) {
			f.createAgain(v1alpha1.DeletionDelete, time.Hour, "1")
			f.annotateInstance(v1alpha1.AnnotationProtected, "true")
			f.userWrites(nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := restoredAfter(t, later)
			before := f.providerVersions()
			warned := f.userWrites(map[string]any{"note": "b"})
			if f.holdToken() == "" || !strings.Contains(warned, f.holdToken()) || f.providerVersions() != before {
				t.Fatalf("it is not held, and the write warns of %q: %v", warned, f.store.get().Object["status"])
			}
			f.annotateInstance(v1alpha1.AnnotationConfirmRestore, f.holdToken())
			if f.settle(); f.holdToken() != "" || f.child("store").Data["size"] != "1" {
				t.Errorf("the confirmed state is not applied: %v", f.store.get().Object["status"])
			}
		})
	}
}

func TestARestoredInstanceTakesBackTheChildrenOfItsSuccessorOnceItAgrees(t *testing.T) {
	f := restoredAfter(t, func(f *fixture) { f.createAgain(v1alpha1.DeletionDelete, time.Hour, "3") })
	if f.settle(); f.holdToken() == "" {
		t.Fatal("it is not held")
	}
	if grow(f); f.holdToken() != "" || f.child("store").Data["size"] != "3" {
		t.Errorf("the latest state has not ended the hold: %v", f.store.get().Object["status"])
	}
}

func TestANewInstanceIsNotHeldByWhatAnEarlierOneHasLeft(t *testing.T) {
	for _, after := range []time.Duration{time.Hour, -time.Hour} {
		f := newFixture(t, sized, map[string]any{"size": "3", "note": "a"})
		f.write()
		if f.createAgain(v1alpha1.DeletionOrphan, after, "1"); f.holdToken() != "" || f.child("store").Data["size"] != "1" {
			t.Errorf("created after %s, it has %v", after, f.store.get().Object["status"])
		}
	}
}
