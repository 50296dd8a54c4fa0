package compose_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// storePause stores a pause as a request does, which marks the children next.
func (f *fixture) storePause() {
	f.Helper()
	paused := f.store.get()
	v1alpha1.Annotate(paused, v1alpha1.AnnotationPaused, "true")
	f.succeeds(deletion.SetCounter(paused, deletion.CounterOf(paused)+1))
	f.store.put(paused)
}

func pauseAndMark(f *fixture) {
	f.storePause()
	f.succeeds(f.composer.Mark(f.Context(), f.request()))
}

func (f *fixture) growByHand() {
	f.Helper()
	child := f.child("store")
	child.Data["size"] = "3"
	_, err := f.client.CoreV1().ConfigMaps(child.Namespace).Update(f.Context(), child, metav1.UpdateOptions{})
	f.succeeds(err)
}

func TestARestoreToBeforeAPauseRevertsNoWorkByHand(t *testing.T) {
	for name, pause := range map[string]func(*fixture){
		"noted by the request": pauseAndMark,
		"noted by a pass": func(f *fixture) {
			f.storePause()
			f.succeeds(f.composer.Safeguard(f.Context(), f.request()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := restoredAfter(t, pause)
			f.growByHand()
			f.settle()
			if f.holdToken() == "" || f.child("store").Data["size"] != "3" {
				t.Fatalf("it is not held: %v", f.store.get().Object["status"])
			}
			grow(f)
			f.expectNoHold()
		})
	}
}

func TestARestoreToBeforeAnIdlePauseHoldsNothing(t *testing.T) {
	f := restoredAfter(t, pauseAndMark)
	f.settle()
	f.expectNoHold()
}

func TestTheEndOfAPauseRevertsWorkByHand(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.write()
	for range 2 {
		pauseAndMark(f)
		f.growByHand()
		f.annotateInstance(v1alpha1.AnnotationPaused, "false")
		f.settle()
		f.expectNoHold()
		if got := f.child("store").Data["size"]; got != "1" {
			t.Errorf("the size is %s", got)
		}
	}
}
