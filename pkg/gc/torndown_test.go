package gc

import (
	"testing"
	"testing/synctest"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestTheSweepOnlySkipsChildrenThatATeardownHasDeleted(t *testing.T) {
	for isTornDown, want := range map[bool]int{true: 0, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			b, gone := newBed(), readyInstance("a")
			b.start(t, testProgram("v1", secretNode))
			time.Sleep(time.Minute)
			kind := b.kind(testExport)
			if isTornDown {
				early := kind.candidateOf(planeResource{target: v1alpha1.TargetProvider, gvr: testGVR}, child("a", "of-a", "1", "c", "a"))
				b.candidates.add(early, 0)
				b.tornDown.Add(gone.GetUID(), nil)
			}
			kind.instanceDeleted(gone)
			if got := b.candidates.take()[testExport]; len(got) != want {
				t.Errorf("torn down: %v, and the sweep reads %v", isTornDown, got)
			}
		})
	}
}
