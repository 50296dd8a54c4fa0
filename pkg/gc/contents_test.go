package gc

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// withUnseenData has a child of an absent instance, whose event has not come yet.
func withUnseenData(t *testing.T) *stepped {
	s := newStepped(t)
	volume := engine.Node{ID: "data", Target: v1alpha1.TargetProvider, GVR: testGVR, Namespaced: true, Stateful: true}
	s.Serve(testExport, only(testProgram("v2", volume)), s.stored)
	data := dataChild("x", "absent")
	s.shared.objects[placeOf(testGVR, data)] = data
	return s
}

func TestDeletingTheOrphanOfANamespaceTakesNoDataThatTheSweepHasNotSeen(t *testing.T) {
	s := withUnseenData(t)
	space := dataChild("default", "parent")
	space.SetNamespace("")
	s.addChild(namespacesGVR, space)
	s.sweepNow()
	s.deleteOrphan("default")
	s.sweepNow()
	s.sweepNow()
	s.wantSwept()
	s.wantOrphan("x", v1alpha1.CauseInstanceAbsent, v1alpha1.KeptData)

	s.deleteOrphan("x")
	s.sweepNow()
	s.sweepNow()
	s.sweepNow()
	s.wantSwept("default", "x")
}

func TestTheContentsOfANamespaceAreReadBeforeItGoes(t *testing.T) {
	for name, c := range map[string]struct {
		namespace  string
		fail, want error
		isOccupied bool
	}{
		"data in it":       {namespace: "default", want: deletion.ErrNewOrphans, isOccupied: true},
		"an outage":        {namespace: "other", fail: plane.ErrNotReachable, want: plane.ErrNotReachable},
		"no right to look": {namespace: "other", fail: apierrors.NewForbidden(testGVR.GroupResource(), "", errors.New("no"))},
		"nothing in it":    {namespace: "other"},
	} {
		t.Run(name, func(t *testing.T) {
			s, own := withUnseenData(t), namespaceRow
			own.Name = c.namespace
			if c.namespace != "default" {
				clear(s.shared.objects)
			}
			owner := instance("d", "b", "2", own)
			s.store(owner)
			s.shared.fail = c.fail
			space := childOf(testKey("d", "b"), owner, own.Key())
			if _, err := s.Neighbours().ReadContents(t.Context(), space, listing{s.shared}); !errors.Is(err, c.want) {
				t.Errorf("got %v", err)
			}
			s.shared.fail = nil
			if _, err := s.Neighbours().ReadContents(t.Context(), space, listing{s.shared}); err != nil {
				t.Errorf("the next attempt fails with %v", err)
			}
			if isOccupied, err := s.Neighbours().IsOccupied(t.Context(), space); isOccupied != c.isOccupied || err != nil {
				t.Errorf("occupied: %t, %v", isOccupied, err)
			}
		})
	}
}

func TestTheOrphanOfANamespaceIsReleasedWithReleasedDataInIt(t *testing.T) {
	s := withUnseenData(t)
	clear(s.shared.objects)
	annotated(s.addObject(testGVR, "default", "x"), v1alpha1.AnnotationReleasedBy, steppedKey.String())
	space := dataChild("default", "parent")
	space.SetNamespace("")
	s.addChild(namespacesGVR, space)
	s.sweepNow()
	s.deleteOrphan("default")
	s.sweepNow()
	s.wantSwept()
	if left := s.shared.objects[placeOf(namespacesGVR, space)]; left.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == "" {
		t.Errorf("the namespace is not released: %v", left)
	}
}
