package placement

import (
	"context"
	"errors"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

type sameForAll struct {
	isOpen bool
	err    error
}

func (s sameForAll) IsSchedulable(context.Context, v1alpha1.HostKey) (bool, error) {
	return s.isOpen, s.err
}

func TestWithoutFormerChildrenTheStateOfThePlansHostDecides(t *testing.T) {
	for name, c := range map[string]struct {
		hosts sameForAll
		host  string
		err   error
	}{
		"schedulable":                 {sameForAll{isOpen: true}, "second", nil},
		"unschedulable":               {sameForAll{}, "", ErrUnschedulable},
		"missing, as dry runs report": {sameForAll{err: plane.ErrNoSuchHost}, "second", nil},
		"unknown":                     {sameForAll{err: plane.ErrNotReachable}, "", plane.ErrNotReachable},
	} {
		of := pass.Instance{Program: &engine.Program{Hosts: []string{"first", "second"}}, Object: &unstructured.Unstructured{}}
		placer := Placer{Hosts: c.hosts, Planes: new(plane.Set), Neighbours: deletion.NoNeighbours{}, Instance: of}
		host, _, err := placer.Admit(t.Context(), &engine.Plan{Host: "second"})
		if host != c.host || !errors.Is(err, c.err) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, host, err, c.host, c.err)
		}
	}
}

type allDown struct{}

func (d allDown) OnHost(v1alpha1.HostKey) plane.Planes { return d }

func (allDown) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return nil, plane.ErrNotReachable
}

type orphanOn struct {
	deletion.NoNeighbours
	host string
}

func (o orphanOn) HasOrphanedData(beside deletion.Child) bool { return beside.Host == o.host }

func TestAnOrderGoesToTheHostOfItsOrphanAlsoIfThatIsDown(t *testing.T) {
	for orphaned, want := range map[string]string{"first": "first", "": "second"} {
		of := pass.Instance{Program: &engine.Program{Hosts: []string{"first", "second"}}, Object: &unstructured.Unstructured{}}
		placer := Placer{Hosts: sameForAll{isOpen: true}, Planes: allDown{}, Neighbours: orphanOn{host: orphaned}, Instance: of}
		if host, _, err := placer.Admit(t.Context(), &engine.Plan{Host: "second"}); host != want || err != nil {
			t.Errorf("with an Orphan on %q: got %q and %v, want %q", orphaned, host, err, want)
		}
	}
}
