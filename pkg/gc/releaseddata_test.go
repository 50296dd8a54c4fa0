package gc

import (
	"context"
	"errors"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// releasedList notes the children that it is told of.
type releasedList struct {
	recorded, added []types.UID
	err             error
}

func (r *releasedList) Record(_ context.Context, _ string, _ deletion.Child, live *unstructured.Unstructured) error {
	if r.err == nil {
		r.recorded = append(r.recorded, live.GetUID())
	}
	return r.err
}

func (r *releasedList) ChildAdded(_ v1alpha1.ExportKey, child types.UID) {
	r.added = append(r.added, child)
}

func TestOnlyDataOutsideTheConsumersWorkspaceIsListedAsReleased(t *testing.T) {
	for name, c := range map[string]struct {
		target   v1alpha1.Target
		data     v1alpha1.DataMark
		isListed bool
	}{
		"data on the host":             {v1alpha1.TargetHost, v1alpha1.DataHeld, true},
		"assumed data at the provider": {v1alpha1.TargetProvider, v1alpha1.DataAssumed, true},
		"a child that does not say":    {v1alpha1.TargetHost, "", true},
		"no data":                      {v1alpha1.TargetHost, v1alpha1.DataNone, false},
		"the consumer's own":           {v1alpha1.TargetConsumer, v1alpha1.DataHeld, false},
	} {
		s, list := newStepped(t), &releasedList{}
		s.config.Released = list
		released := deletion.Child{ObjectKey: v1alpha1.ObjectKey{Target: c.target}, Instance: steppedKey}
		s.must(s.Neighbours().ReportRelease(t.Context(), released, dataChild("x", "1"), c.data))
		if isListed := len(list.recorded) > 0; isListed != c.isListed {
			t.Errorf("%s is listed: %t", name, isListed)
		}
	}
}

func TestTheSweepReleasesDataOnlyOnceItIsListed(t *testing.T) {
	s, list := newStepped(t), &releasedList{err: errors.New("etcd is down")}
	s.config.Released = list
	kept := annotated(dataChild("x", "absent"), v1alpha1.AnnotationDeletionPolicy, string(v1alpha1.DeletionRetain))
	isMarked := func() bool {
		live, err := s.shared.Get(t.Context(), placeOf(testGVR, kept))
		s.must(err)
		return engine.Marked(live)
	}
	s.addChild(testGVR, kept)
	s.sweepNow()
	s.deleteOrphan("x")
	if err := s.trySweep(); !errors.Is(err, list.err) || !isMarked() {
		t.Errorf("got %v, want the child to wait for its record", err)
	}

	list.err = nil
	s.checkRecords(allExports)
	s.sweepNow()
	s.wantSwept()
	if want := []types.UID{"x"}; isMarked() || !slices.Equal(list.recorded, want) || !slices.Equal(list.added, want) {
		t.Errorf("it is marked: %t, and the list has %+v", isMarked(), list)
	}
}
