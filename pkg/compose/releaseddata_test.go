package compose_test

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// reportedRelease notes the data of the only child that is released.
type reportedRelease struct {
	deletion.NoNeighbours
	data v1alpha1.DataMark
	err  error
}

func (r *reportedRelease) ReportRelease(_ context.Context, _ deletion.Child, _ *unstructured.Unstructured, data v1alpha1.DataMark) error {
	r.data = data
	return r.err
}

func TestATeardownReleasesDataOnlyOnceItIsReported(t *testing.T) {
	f := newFixture(t, only(`
  - {id: disk, target: provider, holdsData: true, deletionPolicy: Retain,
      template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: PROVIDER, name: disk}}}`), map[string]any{"value": "a"})
	f.write()
	disk, report := f.child("disk"), &reportedRelease{err: errors.New("etcd is down")}
	f.composer.Neighbours = report
	if done := f.teardown(); done || deletion.IsReleased(f.reread(disk)) {
		t.Fatalf("without a report, the teardown is done: %t, and leaves %v", done, f.reread(disk))
	}
	report.err = nil
	if done := f.teardown(); !done || !deletion.IsReleased(f.reread(disk)) || report.data != v1alpha1.DataHeld {
		t.Errorf("the teardown is done: %t, has reported the data %q, and leaves %v", done, report.data, f.reread(disk))
	}
}
