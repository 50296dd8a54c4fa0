package gc

import (
	"errors"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/deletionwait"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// namespaceRow is the namespace of the other rows in the provider's workspace.
var namespaceRow = v1alpha1.ComposedResource{ID: "space", Target: v1alpha1.TargetProvider, APIVersion: "v1", Resource: "namespaces", Name: "default"}

func TestTheSweepKeepsANamespaceWhileSomethingInItStays(t *testing.T) {
	plain, retained := row(v1alpha1.TargetProvider, "x"), dataRow("x")
	retained.DeletionPolicy = v1alpha1.DeletionRetain
	for name, occupy := range map[string]func(*stepped){
		"a child of its instance": func(s *stepped) { s.store(instance("c", "a", "1", plain)) },
		"a protected child": func(s *stepped) {
			s.store(annotated(instance("d", "b", "2", plain), v1alpha1.AnnotationProtected, "true"))
		},
		"a retained child":        func(s *stepped) { s.store(instance("d", "b", "2", retained)) },
		"data of a held instance": func(s *stepped) { s.store(heldAfterRestore(instance("d", "b", "2", dataRow("x")))) },
		"data of an instance that its parent has released": func(s *stepped) {
			s.store(annotated(instance("d", "b", "2", dataRow("x")), v1alpha1.AnnotationReleasedBy, testKey("d", "parent").String()))
		},
		"an orphan": func(s *stepped) { s.addChild(testGVR, dataChild("x", "absent")) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t)
			s.store(instance("c", "a", "1"))
			occupy(s)
			space := annotated(plainChild("default", "1"), v1alpha1.AnnotationDataBasis, string(v1alpha1.DataDeclared))
			space.SetNamespace("")
			s.addChild(namespacesGVR, space)
			s.sweepNow()
			s.wantSwept()
			s.wantOrphan("default", v1alpha1.CauseNotInInventory, v1alpha1.KeptNotEmpty)
		})
	}
}

func TestANamespaceIsOccupiedByWhatAnotherInstanceHasLeftInIt(t *testing.T) {
	retained := dataRow("x")
	retained.DeletionPolicy = v1alpha1.DeletionRetain
	for name, leave := range map[string]func(*stepped){
		"an orphan with data": func(s *stepped) {
			s.addChild(testGVR, dataChild("x", "absent"))
			s.sweepNow()
		},
		"a released child that krop can't reach": func(s *stepped) {
			s.store(instance("c", "a", "1", retained))
			s.Abandon(testExport)
			s.pass()
			s.wantGone()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, owner := newStepped(t), instance("d", "b", "2", namespaceRow)
			s.store(owner)
			space := childOf(testKey("d", "b"), owner, namespaceRow.Key())
			if occupied, err := s.Neighbours().IsOccupied(t.Context(), space); occupied || err != nil {
				t.Errorf("the empty namespace is occupied: %t, %v", occupied, err)
			}
			leave(s)
			if occupied, err := s.Neighbours().IsOccupied(t.Context(), space); !occupied || err != nil {
				t.Errorf("the namespace is occupied: %t, %v", occupied, err)
			}
		})
	}
}

func TestDataOccupiesANamespaceUntilItsLastStepHasSucceeded(t *testing.T) {
	for phase, want := range map[v1alpha1.BeforeDeletionPhase]struct {
		occupied bool
		err      error
	}{
		v1alpha1.BeforeDeletionPending: {err: deletion.ErrBeingSaved}, v1alpha1.BeforeDeletionRunning: {err: deletion.ErrBeingSaved},
		v1alpha1.BeforeDeletionFailed: {occupied: true}, v1alpha1.BeforeDeletionSucceeded: {}, v1alpha1.BeforeDeletionSkipped: {},
	} {
		t.Run(string(phase), func(t *testing.T) {
			s, owner, deleted := newStepped(t), instance("d", "b", "2", namespaceRow), instance("c", "a", "1", dataRow("x"))
			deleted.SetDeletionTimestamp(new(metav1.Now()))
			s.must(unstructured.SetNestedField(deleted.Object, string(phase), "status", "composition", "beforeDeletion", "phase"))
			s.store(owner)
			s.store(deleted)
			occupied, err := s.Neighbours().IsOccupied(t.Context(), childOf(testKey("d", "b"), owner, namespaceRow.Key()))
			if occupied != want.occupied || !errors.Is(err, want.err) {
				t.Errorf("the namespace is occupied: %t, %v", occupied, err)
			}
		})
	}
}

func TestAWaitForAnotherInstancesStepNamesItsEndAndNothingElse(t *testing.T) {
	s, owner, deleted := newStepped(t), instance("d", "b", "2", namespaceRow), instance("c", "a", "1", dataRow("x"))
	deleted.SetDeletionTimestamp(new(metav1.Now()))
	s.must(unstructured.SetNestedField(deleted.Object, "Running", "status", "composition", "beforeDeletion", "phase"))
	s.must(unstructured.SetNestedSlice(deleted.Object, []any{map[string]any{
		"type": v1alpha1.ConditionProgressing, "status": "True", "reason": v1alpha1.ReasonBeforeDeletionRunning,
		"message": deletionwait.OfStep("dump: private", time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)),
	}}, "status", "conditions"))
	s.store(owner)
	s.store(deleted)
	_, err := s.Neighbours().IsOccupied(t.Context(), childOf(testKey("d", "b"), owner, namespaceRow.Key()))
	if want := deletion.ErrBeingSaved.Error() + ", at most until 2027-01-02T03:04:05Z"; err == nil || err.Error() != want {
		t.Errorf("the wait is %v, want %s", err, want)
	}
}

func TestNoNamespaceCountsAsEmptyUntilAllInstancesAreLoaded(t *testing.T) {
	for name, unload := range map[string]func(*stepped){
		"blueprints": func(s *stepped) { s.config.HasLoaded = func() bool { return false } },
		"instances":  func(s *stepped) { s.kind(testExport).listed.Store(false) },
	} {
		s, owner := newStepped(t), instance("c", "a", "1")
		unload(s)
		if _, err := s.Neighbours().IsOccupied(t.Context(), childOf(steppedKey, owner, namespaceRow.Key())); !apierrors.IsServiceUnavailable(err) {
			t.Errorf("a deletion while %s are loading: %v, want 503", name, err)
		}
		if err := s.Neighbours().RecordRelease(t.Context(), childOf(steppedKey, owner, dataRow("x").Key())); !apierrors.IsServiceUnavailable(err) {
			t.Errorf("a release while %s are loading: %v, want 503", name, err)
		}
	}
}
